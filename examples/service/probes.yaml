# Probes test a plain web service, without a client and without a system. The service is slowed
# down, and then cut off from the probes. It has to answer again soon after each fault.
name: web service
duration: 10s
requires: [command -v python3]
cluster:
  nodes: [web]
  command: [python3, -m, http.server, --bind, "{address}", "{port.http}"]
  ports: {http: 8080}
  ready: {within: 60s}
probes:
  home: {get: "http://{address}:{port.http}/", every: 200ms}
timeline:
  - {at: 3s, delay: {link: "web<->*", by: 20ms}, for: 1s}
  - {at: 5s, isolate: web, for: 1s}
expect:
  - availability before faults at least 99%
  - 90% of probes within 500ms after faults
  - recovers within 2s
