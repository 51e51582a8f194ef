#include "chaos/experiment/advice.h"

#include <stdbool.h>
#include <string.h>

#define STEP "a step"
#define CLUSTER "the cluster"
#define EXPERIMENT "the experiment"
#define WORKLOAD "the workload"
#define CLIENT "a client without a command"
#define CLUSTER_WITH(keys) "cluster: {nodes: 3, command: ./server, " keys "}"
#define CLIENT_WITH(keys) "client: {read: {get: \"http://{address}:8000/{key}\"}, " keys "}"
#define WRITE "write: {put: \"http://{address}:8000/{key}\", body: \"{value}\"}"

const struct advice advice_rows[] = {
    {STEP, NULL, "STEPS.md", "{at: 2s, isolate: leader, for: 3s}"},
    {STEP, "partition netsplit", "split", "{at: 2s, split: n1 n2 / n3}"},
    {STEP, "drop block blackhole disconnect", "cut", "{at: 2s, cut: n1 n2}"},
    {STEP, "latency slow lag jitter netem", "delay", "{at: 2s, delay: n1 n2 80ms --jitter 5ms}"},
    {STEP, "packet-loss packet_loss flaky lose", "loss", "{at: 2s, loss: n1 n2 5%}"},
    {STEP, "bandwidth throttle", "rate", "{at: 2s, rate: n1 n2 10mbit}"},
    {STEP, "reset_peer rst", "reset", "{at: 2s, reset: n1 n2}"},
    {STEP, "skew clock-skew clock_skew bump drift", "clock", "{at: 2s, clock: n2 +2s drift 50ppm}"},
    {STEP, "crash sigkill down", "kill", "{at: 2s, kill: leader, for: 3s}"},
    {STEP, "freeze suspend hang sigstop", "pause", "{at: 2s, pause: leader, for: 3s}"},
    {STEP, "unpause continue", "resume", "{at: 5s, resume: all}"},
    {STEP, "start reboot up", "restart", "{at: 5s, restart: n1}"},
    {STEP, "shutdown terminate sigterm", "stop", "{at: 2s, stop: n1, for: 3s}"},
    {STEP, "recover restore reconnect unpartition", "heal", "{at: 5s, heal: all}"},
    {STEP, "exec shell command", "run", "{at: 2s, run: {node: n1, command: ls}}"},
    {STEP, "duration during", "for", "{at: 2s, isolate: leader, for: 3s}"},
    {STEP, "time after", "at", "{at: 2s, isolate: leader, for: 3s}"},
    {STEP, "from to source destination between link direction", NULL, "{at: 2s, loss: n1->n2 10%}"},
    {STEP, "node nodes target on", NULL, "{at: 2s, kill: n1, for: 3s}"},
    {"delay", "from to between nodes", "link", "{at: 2s, delay: {link: n1->n2, by: 80ms}}"},
    {"loss", "from to between nodes", "link", "{at: 2s, loss: {link: n1->n2, by: 5%}}"},
    {"rate", "from between nodes", "link", "{at: 2s, rate: {link: n1->n2, to: 10mbit}}"},
    {"clock", "skew shift by jump bump", "offset", "{at: 2s, clock: {node: n2, offset: +2s}}"},
    {"delay", NULL, "STEPS.md", "{at: 2s, delay: {link: n1<->n2, by: 80ms}}"},
    {"delay", "jitter", "by", "{at: 2s, delay: {link: n1<->n2, by: 80ms±20ms}}"},
    {"loss", NULL, "STEPS.md", "{at: 2s, loss: {link: n1<->n2, by: 5%}}"},
    {"rate", NULL, "STEPS.md", "{at: 2s, rate: {link: n1<->n2, to: 10mbit}}"},
    {"clock", NULL, "STEPS.md", "{at: 2s, clock: {node: n2, offset: +2s}}"},
    {EXPERIMENT, NULL, "EXPERIMENTS.md", "timeline: [{at: 2s, kill: n1, for: 3s}]"},
    {EXPERIMENT, "faults steps schedule scenario", "timeline", "timeline: [{at: 2s, kill: n1}]"},
    {EXPERIMENT, "checks checker assert assertions invariants expectations", "expect",
     "expect: [linearizable]"},
    {EXPERIMENT, "load clients generator", "workload", "workload: {kind: register, clients: 6}"},
    {EXPERIMENT, "nodes services command", "cluster", CLUSTER_WITH("ports: {client: 8000}")},
    {EXPERIMENT, "time time-limit time_limit", "duration", "duration: 30s"},
    {CLUSTER, NULL, "CLUSTER.md", CLUSTER_WITH("ports: {client: 8000}")},
    {CLUSTER, "env", "environment",
     CLUSTER_WITH("ports: {client: 8000}, environment: {ID: \"{name}\"}")},
    {CLUSTER, "replicas size count", "nodes", CLUSTER_WITH("ports: {client: 8000}")},
    {CLUSTER, "cmd args entrypoint run", "command", CLUSTER_WITH("ports: {client: 8000}")},
    {CLUSTER, "port expose", "ports", CLUSTER_WITH("ports: {client: 8000}")},
    {WORKLOAD, NULL, "WORKLOADS.md", "workload: {kind: register, clients: 6, rate: 60}"},
    {WORKLOAD, "type", "kind", "workload: {kind: register, clients: 6}"},
    {WORKLOAD, "concurrency threads workers", "clients", "workload: {kind: register, clients: 6}"},
    {WORKLOAD, "rps qps", "rate", "workload: {kind: register, clients: 6, rate: 60}"},
    {CLIENT, NULL, "CLIENTS.md", CLIENT_WITH(WRITE)},
    {CLIENT, "get", "read", CLIENT_WITH(WRITE)},
    {CLIENT, "put set", "write", CLIENT_WITH(WRITE)},
    {CLIENT, "leader status", "role", CLIENT_WITH("role: {get: \"http://{address}:8000/role\"}")},
    {CLIENT, "env", "environment", CLIENT_WITH("environment: {LANG: C}")},
    {ADVICE_EXPECTATION, "brain split-brain", "at most one leader", "expect: [at most one leader]"},
    {ADVICE_EXPECTATION, "outage outages downtime", "availability during faults at least 80%",
     "expect: [availability during faults at least 80%]"},
    {ADVICE_EXPECTATION, "loss durable durability", "no acknowledged write lost",
     "expect: [no acknowledged write lost]"},
    {NULL, NULL, NULL, NULL},
};

static bool has_word(const char *words, const char *word)
{
    for (size_t length; *words; words += length + (words[length] == ' ')) {
        length = strcspn(words, " ");
        if (length == strlen(word) && memcmp(words, word, length) == 0)
            return true;
    }
    return false;
}

const struct advice *advice_find(const char *what, const char *word)
{
    for (const struct advice *row = advice_rows; row->what; row++)
        if (strcmp(row->what, what) == 0 &&
            (word ? row->words && has_word(row->words, word) : !row->words))
            return row;
    return NULL;
}
