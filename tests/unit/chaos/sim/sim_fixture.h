/* Simulates an experiment and keeps its results for a test. */
#ifndef SEVER_TESTS_SIM_FIXTURE_H
#define SEVER_TESTS_SIM_FIXTURE_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/sim/sim.h"
#include "proxy/base/monotonic.h"

#define APKV                                                                                       \
    "name: t\nseed: 1\nduration: 6s\n"                                                             \
    "cluster:\n  system: apkv\n  nodes: 3\n"                                                       \
    "  command: [apkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"                \
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"               \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"
#define RAFTKV                                                                                     \
    "name: t\nseed: 1\nduration: 6s\n"                                                             \
    "cluster:\n  system: raftkv\n  nodes: 3\n  leader: 'role:leader'\n"                            \
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"              \
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"               \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"
#define REGISTER "workload: {kind: register, clients: 6, keys: 3, rate: 200}\n"

struct played {
    struct experiment experiment;
    struct sim_result result;
    struct text event_log, history;
    struct error error;
    int code;
};

void play_with(const char *text, uint64_t seed, char *const *arguments, size_t count,
               struct played *played);
void play(const char *text, uint64_t seed, struct played *played);
void forget(struct played *played);

/* Returns the contents of a project file as a string, which the caller frees. */
char *read_example(const char *path);

/* Counts the node's answered operations that began in this interval of the workload. */
size_t count_answers(const struct played *played, const char *node, double from_s, double until_s);

#endif
