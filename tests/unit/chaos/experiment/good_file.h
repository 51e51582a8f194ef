/* A valid experiment file, of which tests change one part at a time. */
#ifndef SEVER_TESTS_EXPERIMENT_GOOD_FILE_H
#define SEVER_TESTS_EXPERIMENT_GOOD_FILE_H

static const char good[] =
    "name: test\n"
    "seed: 7\n"
    "duration: 20s\n"
    "cluster:\n"
    "  nodes: 3\n"
    "  command: [raftkv, --id, \"{name}\", -p, \"{port.client}\", --peers, \"{peers}\"]\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: \"{name}={address}:{port.peer}\"\n"
    "  environment: {HOME: \"{dir}\"}\n"
    "  leader: \"role:leader\"\n"
    "  ready: {within: 3s}\n"
    "workload:\n"
    "  kind: register\n"
    "  clients: 6\n"
    "  mix: {read: 1, write: 2, cas: 3}\n"
    "timeline:\n"
    "  - {at: 5s, split: \"leader,+1 / rest\", name: brain}\n"
    "  - {at: 6s, delay: {link: \"n1<->n2\", by: 80ms±20ms, distribution: normal}}\n"
    "  - {at: 7s, clock: {node: n3, offset: -2ms, drift: 50ppm}}\n"
    "  - {at: 8s, clear: delay-2}\n"
    "  - {at: 12s, heal: all}\n"
    "expect:\n"
    "  - linearizable\n"
    "  - minority stops within 2s\n"
    "  - availability of majority during faults at least 80%\n";

#endif
