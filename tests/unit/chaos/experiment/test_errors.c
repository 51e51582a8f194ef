/* Checks the position and the message of each error in an experiment file. */
#include "tests/unit/chaos/experiment/good_file.h"
#include "tests/unit/chaos/experiment/refusals.h"

#include <stdbool.h>
#include <stdlib.h>

/* Each row replaces the first `from` in `good` with `to`, and gives the expected error. */
static const struct refusal bad[] = {
    {"seed: 7", "seed: [7", "4:8: invalid YAML: missing comma in flow sequence"},
    {"seed: 7", "seed: 7\n	x: 1", "2:7: invalid YAML: invalid multiline plain key"},
    {"name: test", "name: &a [*a]", "1:11: the alias *a is inside the value that it refers to"},
    {"name: test", "name: *b", "1:7: there is no anchor &b before this alias"},
    {"name: test", "name: !!str test",
     "1:13: tags such as !!str are not supported: write the plain value"},
    {"name: test", "name: \"a\\0b\"", "1:7: a string can't contain a NUL character"},
    {"name: test", "name: te\001st",
     "1:9: control character 0x01 is not allowed: remove it, or write an escape sequence in double "
     "quotes"},
    {"name: test", "name: te\377st", "1:9: byte 0xff is not valid UTF-8: save the file as UTF-8"},
    {"seed: 7", "seed: 7\nseed: 8",
     "3:1: duplicate key 'seed' (first on line 2): keep one of them"},
    {"seed: 7", "? [seed]\n: 7", "2:3: a key must be a word, not a list or map"},
    {"name: test", "name: [[[[[[[[[[[[[[[[[[x]]]]]]]]]]]]]]]]]]",
     "1:22: lists and maps are nested more than 16 levels deep"},
    {"expect:", "---\nexpect:",
     "22:1: a file may contain only one YAML document: remove this '---' and what follows it"},
    {"name: test\n", "", "1:1: the experiment needs the key 'name'"},
    {"seed: 7", "sede: 7", "2:1: unknown key 'sede' in the experiment: did you mean 'seed'?"},
    {"seed: 7", "zebra: 7",
     "2:1: unknown key 'zebra' in the experiment: EXPERIMENTS.md lists the keys, and an example is "
     "timeline: [{at: 2s, kill: n1, for: 3s}]"},
    {"seed: 7", "seed: -1",
     "2:7: '-1' is not a valid seed: write a whole number from 0 to 9223372036854775807"},
    {"seed: 7", "seed: 1.5",
     "2:7: '1.5' is not a valid seed: write a whole number from 0 to 9223372036854775807"},
    {"seed: 7", "seed: {a: 1}", "2:7: seed is a map: write a single value"},
    {"name: test", "name:", "1:1: name is empty: write a single value"},
    {"name: test", "name: [a]", "1:7: name is a list: write a single value"},
    {"name: test", "name: |\n  two\n  lines",
     "2:1: name must be one line without control characters"},
    {"duration: 20s", "duration: 20",
     "3:11: '20' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or 2m"},
    {"duration: 20s", "duration: 0s", "3:11: duration '0s' is out of range: write 100ms to 86400s"},
    {"duration: 20s", "duration: 48h",
     "3:11: duration '48h' is out of range: write 100ms to 86400s"},
    {"nodes: 3", "nodes: 0",
     "5:10: '0' is not a valid number of nodes: write a whole number from 1 to 63"},
    {"nodes: 3", "nodes: 64",
     "5:10: '64' is not a valid number of nodes: write a whole number from 1 to 63"},
    {"nodes: 3", "nodes: [n1, n2, n1]", "5:19: duplicate node 'n1': name each node once"},
    {"nodes: 3", "nodes: [n1, 'n 2']",
     "5:15: 'n 2' is not a valid node name: use letters, digits, '_', '.' and '-', and begin with "
     "a letter or digit"},
    {"nodes: 3", "nodes: [n1, leader]", "5:15: 'leader' is a reserved word: choose another name"},
    {"nodes: 3", "nodes: [../etc]",
     "5:11: '../etc' is not a valid node name: use letters, digits, '_', '.' and '-', and begin "
     "with a letter or digit"},
    {"nodes: 3", "nodes: []", "5:10: nodes has 0 entries, but must have 1 to 63"},
    {"nodes: 3", "nodes: [{name: n1}]",
     "5:11: 'nodes' takes a number or a list of names: put a node's settings in 'overrides', as in "
     "overrides: {n1: {command: mydb}}"},
    {"nodes: 3", "nodes: {n1: {}}",
     "5:10: 'nodes' takes a number or a list of names: put a node's settings in 'overrides', as in "
     "overrides: {n1: {command: mydb}}"},
    {"nodes: 3", "nodes: [n1, [n2]]", "5:15: the node's name is a list: write a single value"},
    {"  nodes: 3\n", "", "5:3: the cluster needs the key 'nodes'"},
    {"  nodes: 3", "  node: 3", "5:3: unknown key 'node' in the cluster: did you mean 'nodes'?"},
    {"[raftkv, --id", "[[raftkv], --id",
     "6:13: an argument must be a string of at most 4096 bytes"},
    {"[raftkv,", "['',", "6:13: the program's name is empty"},
    {"{port.client}\"", "{port.cleint}\"",
     "6:41: unknown variable {port.cleint}: did you mean {port.client}?"},
    {"--id, \"{name}\"", "--id, \"{nmae}\"", "6:27: unknown variable {nmae}: did you mean {name}?"},
    {"--id, \"{name}\"", "--id, \"{name\"",
     "6:27: unbalanced '{' in '{name': write {{ for a literal brace"},
    {"--id, \"{name}\"", "--id, \"name}\"",
     "6:27: unbalanced '}' in 'name}': write }} for a literal brace"},
    {"--id, \"{name}\"", "--id, \"{port.cilent}\"",
     "6:27: unknown variable {port.cilent}: did you mean {port.client}?"},
    {"  peers: \"{name}={address}:{port.peer}\"\n", "",
     "6:67: {peers} needs the key 'peers' in the cluster (or --peers): the template for one node's "
     "entry, such "
     "as \"{name}={address}:{port.peer}\""},
    {"peers: \"{name}=", "peers: \"{peers}=",
     "8:10: unknown variable {peers}: write one of {name}, {id}, {address}, {dir}, "
     "{experiment_dir}, {port.client}, "
     "{port.peer}, {address.n1}, {address.n2}, {address.n3}, or {{ for a brace"},
    {"{client: 6379, peer: 16379}", "{client: 6379, peer: 6379}",
     "7:31: port 6379 is already named 'client': give each port its own number"},
    {"{client: 6379, peer: 16379}", "{client: 65536}",
     "7:19: '65536' is not a valid port: write a whole number from 1 to 65535"},
    {"{client: 6379, peer: 16379}", "{}",
     "7:10: ports must map names to port numbers, such as {client: 6379, peer: 16379}"},
    {"{client: 6379, peer: 16379}", "[1, 2]",
     "7:10: ports must map names to port numbers, such as {client: 6379, peer: 16379}"},
    {"{client: 6379, peer: 16379}", "{client: 6379, pe er: 1}",
     "7:25: 'pe er' is not a valid port name: use letters, digits, '_' and '-'"},
    {"{HOME: \"{dir}\"}", "{HOME: \"{dri}\"}", "9:23: unknown variable {dri}: did you mean {dir}?"},
    {"{HOME: \"{dir}\"}", "{HO=ME: a}",
     "9:17: 'HO=ME' is not a valid name for an environment variable"},
    {"{HOME: \"{dir}\"}", "{HOME: [a]}", "9:23: HOME must be a string of at most 4096 bytes"},
    {"{HOME: \"{dir}\"}", "[HOME]",
     "9:16: environment must be a map {KEY: value} of at most 128 variables"},
    {"{within: 3s}", "3s",
     "11:10: ready is a single value, but must be a map: write 'key: value' pairs with keys such "
     "as within"},
    {"{within: 3s}", "{within: 3}",
     "11:19: '3' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or 2m"},
    {"{within: 3s}", "{}", "11:10: ready needs the key 'within'"},
    {"  nodes: 3", "  minority_exit: 256\n  nodes: 3",
     "5:18: '256' is not a valid exit status: write a whole number from 0 to 255"},
    {"  nodes: 3", "  minority_exit: [3, SIGSEGV]\n  nodes: 3",
     "5:22: 'SIGSEGV' is not a valid exit status: write a whole number from 0 to 255"},
    {"  nodes: 3", "  minority_exit: []\n  nodes: 3",
     "5:18: minority_exit has 0 entries, but must have 1 to 256"},
    {"  nodes: 3", "  minority_exit: {a: 3}\n  nodes: 3",
     "5:18: minority_exit is a map, but must be a list: write [a, b], or one '- a' on each line"},
    {"leader: \"role:leader\"", "leader: ''", "10:11: leader is empty: write a single value"},
    {"kind: register", "kind: stack",
     "13:9: unknown workload 'stack': write register, set, list-append, counter, rw-register, "
     "bank, "
     "queue, log, unique-ids, echo, kv, long-fork, lock or unique-keys"},
    {"  kind: register\n", "", "13:3: the workload needs the key 'kind'"},
    {"clients: 6", "clients: 0",
     "14:12: '0' is not a valid number of clients: write a whole number from 1 to 4096"},
    {"clients: 6", "clients: 4097",
     "14:12: '4097' is not a valid number of clients: write a whole number from 1 to 4096"},
    {"clients: 6", "clients: 6\n  port: peers",
     "15:9: the cluster has no port 'peers': write port: with one of client, peer"},
    {"{client: 6379,", "{customer: 6379,",
     "6:41: unknown variable {port.client}: write one of {name}, {id}, {address}, {dir}, "
     "{experiment_dir}, {peers}, "
     "{port.customer}, {port.peer}, {address.n1}, {address.n2}, {address.n3}, or {{ for a brace"},
    {"clients: 6", "clients: 6\n  rate: 0",
     "15:9: '0' is not a valid rate: write a whole number from 1 to 1000000"},
    {"clients: 6", "clients: 6\n  timeout: 0s",
     "15:12: timeout '0s' is out of range: write 1ms to 3600s"},
    {"clients: 6", "clients: 6\n  retry: always",
     "15:10: 'always' is not a retry policy: write 'never', 'every 1s', 'backoff 1s to 16s' or "
     "'backoff 1s to 16s with jitter'"},
    {"clients: 6", "clients: 6\n  retry: every 1s with jitter",
     "15:10: 'every 1s with jitter' is not a retry policy: write 'never', 'every 1s', 'backoff 1s "
     "to 16s' or 'backoff 1s to 16s with jitter'"},
    {"clients: 6", "clients: 6\n  retry: every 0s",
     "15:10: the retry interval '0s' is out of range: write 1ms to 3600s"},
    {"clients: 6", "clients: 6\n  resend: with sessions",
     "15:11: 'resend' needs a retry policy: add one, as in 'retry: every 100ms'"},
    {"clients: 6", "clients: 6\n  retry: backoff 2s to 1s",
     "15:10: the retry interval '1s' is out of range: write 2s to 3600s"},
    {"clients: 6", "clients: 6\n  retry: every second",
     "15:10: 'second' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or "
     "2m"},
    {"clients: 6", "clients: 6\n  keys: many",
     "15:9: 'many' is not a valid number of keys: write a whole number from 1 to 10000"},
    {"kind: register\n  clients: 6\n  mix: {read: 1, write: 2, cas: 3}",
     "kind: long-fork\n  clients: 6\n  keys: 1",
     "15:9: '1' is not a valid number of keys: write a whole number from 2 to 10000"},
    {"{read: 1, write: 2, cas: 3}", "{read: 0}",
     "15:8: all weights are 0: at least one must be positive"},
    {"{read: 1, write: 2, cas: 3}", "{reads: 1}",
     "15:9: unknown key 'reads' in mix: did you mean 'read'?"},
    {"{read: 1, write: 2, cas: 3}", "{read: -1}",
     "15:15: '-1' is not a valid weight: write a whole number from 0 to 1000000"},
    {"at: 6s,", "at: 4s,",
     "18:10: '4s' is earlier than the previous step (5s): put the steps in time order"},
    {"at: 12s", "at: 21s", "21:10: '21s' is after the end of the run: the duration is 20s"},
    {"{at: 12s, heal: all}", "{at: 20s, pause: n1}",
     "21:10: 'pause' can have no effect at the very end of the run: the duration is 20s"},
    {"{at: 12s, heal: all}", "{heal: all}", "21:5: a step needs the key 'at'"},
    {"{at: 12s, heal: all}", "{at: 12s}",
     "21:5: the step has no action: add one, as in {at: 2s, isolate: leader, for: 3s} or {at: 2s, "
     "delay: n1 n2 80ms}"},
    {"{at: 12s, heal: all}", "{at: 12s, heal: all, kill: n1}",
     "21:26: a step may have only one action, and this one already has 'heal': write two steps "
     "with the same 'at'"},
    {"{at: 12s, heal: all}", "{at: 12s, heall: all}",
     "21:15: unknown key 'heall' in a step: did you mean 'heal'?"},
    {"{at: 12s, heal: all}", "heal",
     "21:5: a step is a single value, but must be a map, as in {at: 2s, isolate: leader, for: 3s}"},
    {"{at: 12s, heal: all}", "{at: 12s, heal: brian}",
     "21:21: no partition named 'brian' is active at this step: write one of all, brain"},
    {"{at: 12s, heal: all}", "{at: 12s, heal: all, name: x}",
     "21:32: 'heal' does not take a name: remove the name"},
    {"{at: 12s, heal: all}", "{at: 12s, heal: brain}\n  - {at: 13s, heal: brain}",
     "22:21: no partition named 'brain' is active at this step: write one of all"},
    {"clear: delay-2", "clear: brain",
     "20:21: no fault named 'brain' is active at this step: write one of all, delay-2"},
    {"leader,+1 / rest", "leader,+1",
     "17:21: split needs at least two groups, such as \"n1,n2 / rest\", or one of the "
     "shapes halves, bridge and ring"},
    {"leader,+1 / rest", "n1 / n1", "17:21: 'n1' is in the split twice: groups can't overlap"},
    {"leader,+1 / rest", "leader / leader,n1",
     "17:21: 'leader' is in the split twice: groups can't overlap"},
    {"leader,+1 / rest", "rest / rest",
     "17:21: 'rest' is in the split twice: groups can't overlap"},
    {"leader,+1 / rest", "leader,+2 / rest",
     "17:21: the split needs 4 nodes (rest is at least one) and the cluster has 3"},
    {"leader,+1 / rest", "leader->rest / n1",
     "17:21: groups must be separated either by '/' or by one arrow, not by both"},
    {"leader,+1 / rest", "leader->n1->n2", "17:21: there are more than 2 groups: write one arrow"},
    {"{at: 12s, heal: all}", "{at: 12s, cut: leader / rest}",
     "21:20: 'leader / rest' is not a link: write n1->n2 (one way) or n1<->n2 (both ways), or "
     "groups such as leader->rest"},
    {"{at: 12s, heal: all}", "{at: 12s, cut: n1->n1}",
     "21:20: 'n1' is in the cut twice: groups can't overlap"},
    {"{at: 12s, heal: all}", "{at: 12s, cut: \"leader->n1,+1,rest\"}",
     "21:20: the cut needs 4 nodes (rest is at least one) and the cluster has 3"},
    {"leader,+1 / rest", "leader,+x / rest",
     "17:21: '+x' is not a valid +K: write the number of additional nodes, such as +1"},
    {"leader,+1 / rest", "leader,+0 / rest",
     "17:21: '+0' is not a valid +K: write the number of additional nodes, such as +1"},
    {"leader,+1 / rest", "leader, / rest",
     "17:21: a node is missing: write a name, leader or follower"},
    {"leader,+1 / rest", " / rest", "17:21: a node is missing: write a name, leader or follower"},
    {"leader,+1 / rest", "n1 / n4",
     "17:21: unknown node 'n4': write one of n1, n2, n3, leader, follower, followers, "
     "rest, all, minority, majority"},
    {"leader,+1 / rest", "laeder / rest", "17:21: unknown node 'laeder': did you mean 'leader'?"},
    {"name: brain", "name: all", "17:47: 'all' is a reserved word: choose another name"},
    {"name: brain", "name: []", "17:47: name is a list: write a single value"},
    {"{at: 12s, heal: all}", "{at: 12s, isolate: n1, name: brain}",
     "21:34: 'brain' is already active: choose another name, or end it first"},
    {"  leader: \"role:leader\"\n", "",
     "16:21: 'leader' needs the key 'leader' in the cluster: the status line that identifies a "
     "leader, such as \"role:leader\". For a command, sever wrap and sever init have --role "
     "instead"},
    {"n1<->n2", "n1->n1",
     "18:28: both ends of the link are 'n1': write two different ends (a node's name, leader, "
     "follower or rest)"},
    {"n1<->n2", "n1", "18:28: 'n1' is not a link: write n1->n2 (one way) or n1<->n2 (both ways)"},
    {"n1<->n2", "n1->", "18:28: a node is missing: write a name, leader or follower"},
    {"n1<->n2", "n1->n9",
     "18:28: unknown node 'n9': write one of n1, n2, n3, leader, follower, followers, "
     "rest, all, minority, majority"},
    {"n1<->n2", "follower->follower",
     "18:28: both ends of the link are 'follower': write two different ends (a node's name, "
     "leader, follower or rest)"},
    {"80ms±20ms", "80",
     "18:43: '80' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or 2m"},
    {"80ms±20ms", "0s", "18:43: the delay is zero: write one such as 80ms or 80ms±20ms"},
    {"distribution: normal", "distribution: gaussian",
     "18:68: distribution must be one of uniform, normal, pareto, paretonormal, table, not "
     "'gaussian'"},
    {"distribution: normal", "distribution: table",
     "18:68: experiments do not support link traces or distribution tables"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: rot}",
     "21:22: a fault needs a type, as in {type: corrupt, link: n1->n2, probability: 1%}"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: noop}}",
     "21:22: the fault needs the key 'link'"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: corrupt, link: n1->n2}}",
     "21:22: a corrupt fault needs the key 'probability'"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: corrupt, link: n1->n2, probability: 101%}}",
     "21:65: '101%' is not a probability: write 0% to 100%, such as 5% or 0.1%"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: corrupt, link: n1->n2, probabilty: 1%}}",
     "21:52: unknown key 'probabilty' in the fault: did you mean 'probability'?"},
    {"{at: 12s, heal: all}",
     "{at: 12s, fault: {type: loss, link: n1->n2, probability: 1%, every: 3}}",
     "21:73: 'every' does not belong to the model random"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: trace, link: n1->n2, table: t}}",
     "21:22: experiments do not support link traces or distribution tables"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: rate, link: n1->n2, rate: 0, shared: true}}",
     "21:22: 'shared' applies only to a route, and this fault is on a link"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: flap, link: n1->n2, up: 30s, down: 1s}}",
     "21:5: the flap fault has no effect for the first 30s, but ends after 8s: make it act sooner, "
     "or end it later"},
    {"{at: 12s, heal: all}",
     "{at: 12s, fault: {type: flap, link: n1->n2, up: 3s, down: 2s, jitter: 1s}}\n"
     "  - {at: 14s, clear: all}",
     "21:5: the flap fault has no effect for the first 2s, but ends after 2s: make it act sooner, "
     "or end it later"},
    {"distribution: normal", "jitter: 3",
     "18:54: unknown key 'jitter' in delay: use 'by', as in {at: 2s, delay: {link: n1<->n2, by: "
     "80ms±20ms}}"},
    {"by: 80ms±20ms, ", "", "18:21: delay needs the key 'by'"},
    {"{at: 12s, heal: all}", "{at: 12s, loss: {link: n1->n2, by: 120%}}",
     "21:40: '120%' is not a probability: write 0% to 100%, such as 5% or 0.1%"},
    {"{at: 12s, heal: all}", "{at: 12s, loss: {link: n1->n2, by: 1}}",
     "21:40: '1' may mean 1% or 100%: write which of them"},
    {"{at: 12s, heal: all}", "{at: 12s, fault: {type: corrupt, link: n1->n2, probability: 1}}",
     "21:65: '1' may mean 1% or 100%: write which of them"},
    {"at least 80%", "at most 1", "25:5: '1' may mean 1% or 100%: write which of them"},
    {"{at: 12s, heal: all}", "{at: 12s, loss: {link: n1->n2, by: 0%}}",
     "21:40: the loss is zero: write a percentage such as 5%"},
    {"{at: 12s, heal: all}", "{at: 12s, rate: {link: n1->n2, to: fast}}",
     "21:40: 'fast' is not a rate: write one above zero, such as 10mbit, 64kbit or 1MB/s"},
    {"offset: -2ms, drift: 50ppm", "x: 1",
     "19:32: unknown key 'x' in clock: write one of node, offset, date, drift, strobe, every, "
     "step, "
     "after, slew, freeze, except"},
    {", offset: -2ms, drift: 50ppm", "",
     "19:21: the clock step changes nothing: add a key such as offset: +2ms or drift: 50ppm"},
    {"-2ms", "2",
     "19:40: '2' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or 2m"},
    {"50ppm", "50",
     "19:53: '50' is not a drift: write 50ppm, -20ppm or 100ppb (at most 100%), or 0x to 10x"},
    {"{node: n3, offset: -2ms, drift: 50ppm}", "[a, [b]]",
     "19:21: clock is a list, but must be a map, as in {at: 2s, clock: {node: n2, offset: +2s}}"},
    {"node: n3", "node: n5",
     "19:28: unknown node 'n5': write one of n1, n2, n3, leader, follower, followers, "
     "rest, all, minority, majority"},
    {"{at: 12s, heal: all}", "{at: 12s, kill: n1,n1}",
     "21:21: 'n1' is in the kill twice: write it once"},
    {"{at: 12s, heal: all}", "{at: 12s, pause: [[n1]]}",
     "21:23: the node is a list: write a single value"},
    {"timeline:", "timeline: all\nx:",
     "17:1: unknown key 'x' in the experiment: EXPERIMENTS.md lists the keys, and an example is "
     "timeline: [{at: 2s, kill: n1, for: 3s}]"},
    {"- linearizable", "- no split brain",
     "23:5: unknown expectation 'no split brain': did you mean 'at most one leader'?"},
    {"- linearizable", "- no data loss",
     "23:5: unknown expectation 'no data loss': did you mean 'no acknowledged write lost'?"},
    {"  environment:", "  env:",
     "9:3: unknown key 'env' in the cluster: use 'environment', as in cluster: {nodes: 3, command: "
     "./server, ports: {client: 8000}, environment: {ID: \"{name}\"}}"},
    {"- linearizable", "- linearisable",
     "23:5: unknown expectation 'linearisable': did you mean 'linearizable'?"},
    {"- linearizable", "- it works",
     "23:5: unknown expectation 'it works': write 'linearizable', 'minority stops within 2s', "
     "'recovers within 5s', 'availability at least 80%', 'leader steps down within 3s', 'new "
     "leader within 3s', 'no acknowledged write lost', 'writes wait within 1s', 'transactions fit "
     "serializable', '99% of reads within 50ms', 'reads at most 1s behind', 'minority shuts down "
     "within 2s', 'no node crashes', 'all nodes come back', 'at most one leader', 'logs never "
     "match \"panic\"' or 'serves again'"},
    {"- linearizable", "- reads at most 1s",
     "23:5: 'reads at most 1s' is incomplete: 'behind' must follow"},
    {"- linearizable", "- reads at least 1s behind",
     "23:5: 'least' in 'reads at least 1s behind' is not understood: write 'at most' and a "
     "duration "
     "there"},
    {"- linearizable", "- additions stand in order",
     "23:5: this expectation applies only to the workload set: write 'linearizable'"},
    {"- linearizable", "- linearizable always",
     "23:5: 'always' is not expected in 'linearizable always': this expectation has no such "
     "phrase"},
    {"- linearizable", "- [linearizable]", "23:5: an expectation is a list: write a single value"},
    {"- linearizable", "- linearizable\n  - linearizable",
     "24:5: duplicate expectation 'linearizable' (first on line 23): remove one"},
    {"minority stops within 2s", "minority stops",
     "24:5: 'minority stops' is incomplete: 'within' and a duration must follow"},
    {"minority stops within 2s", "minority stops within",
     "24:5: 'minority stops within' is incomplete: a duration such as 2s must follow"},
    {"minority stops within 2s", "minority stops within 2",
     "24:5: '2' is not a duration: write a number and a unit, such as 250us, 80ms, 1.5s or 2m"},
    {"minority stops within 2s", "minority halts within 2s",
     "24:5: 'halts' in 'minority halts within 2s' is not understood: write 'stops within' or "
     "'shuts down within' and a "
     "duration there"},
    {"majority during", "everybody during",
     "25:5: 'everybody' in 'availability of everybody during faults at least 80%' is not "
     "understood: write majority, minority or a node (n1, n2, n3) there"},
    {"majority during", "n4 during",
     "25:5: 'n4' in 'availability of n4 during faults at least 80%' is not understood: write "
     "majority, minority or a node (n1, n2, n3) there"},
    {"during faults", "during lunch",
     "25:5: 'lunch' in 'availability of majority during lunch at least 80%' is not understood: "
     "write 'faults' there"},
    {"at least", "at last",
     "25:5: 'last' in 'availability of majority during faults at last 80%' is not understood: "
     "write 'least' or 'most' there"},
    {"at least 80%", "at least",
     "25:5: 'availability of majority during faults at least' is incomplete: a percentage such as "
     "80% must follow"},
    {"at least 80%", "over 80%",
     "25:5: 'over' in 'availability of majority during faults over 80%' is not understood: write "
     "'at least' or 'at most' there"},
    {"80%", "180%", "25:5: '180%' is not a probability: write 0% to 100%, such as 5% or 0.1%"},
    {"  - linearizable\n  - minority stops within 2s\n  - availability of majority during faults "
     "at least 80%\n",
     "  []\n", "23:3: expect has 0 entries, but must have 1 to 64"},
};

static void errors_give_a_position_and_advice(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_refused(good, &bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(errors_give_a_position_and_advice),
    };
    return cmocka_run_group_tests_name("errors", tests, NULL, NULL);
}
