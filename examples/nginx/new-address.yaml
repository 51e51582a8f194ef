# nginx: the backend returns with a new address. This experiment fails.
#
# nginx resolves a literal name in proxy_pass only when it starts, so it keeps using the old address.
# With a variable there, it asks its resolver again.
#     sever run new-address.yaml                             # fail
#     sever run new-address.yaml --set 'upstream=$backend'   # pass
#
# dnsmasq stands in for the name server that a Compose stack has at the same address.
#
# Needs (Debian): nginx, dnsmasq-base, busybox
name: nginx, new address
duration: 12s
requires: [command -v nginx, command -v dnsmasq, command -v busybox]
vars: {upstream: backend, verdict: fail recovers within 5s}
matrix:
  - {}
  - {upstream: $backend, verdict: pass}
expected: ["{var.verdict}"]
cluster:
  network: lab
  nodes: [proxy, backend]
  ports: {http: 8080}
  command: [sh, -c, "echo hello >index.html; exec busybox httpd -f -p 8080"]
  overrides:
    proxy:
      files: [nginx.conf]
      init: [sed, -i, "s/UPSTREAM/{var.upstream}/", nginx.conf]
      command: [nginx, -p, "{dir}", -c, nginx.conf, -e, stderr]
      also:   # SIGHUP makes dnsmasq read /etc/hosts again.
        dns: [sh, -c, "dnsmasq -d -R -C /dev/null -z -a 127.0.0.11 & while sleep 1; do kill -HUP $!; done"]
probes:
  home: {get: "http://{address}:8080/", every: 200ms}
timeline:
  - {at: 2s, restart: backend --new-address}
expect:
  - recovers within 5s
