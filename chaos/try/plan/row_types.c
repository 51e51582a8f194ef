/* The table of all types of rows. fault.h explains its members. */
#include "chaos/experiment/nemesis.h"
#include "chaos/try/plan/fault.h"
#include "chaos/try/pool/task.h"

#define DRAWS(kind) (1U << NEMESIS_##kind)

/* A restart of one node is not worth trying if the plain one could not be tested. */
constexpr unsigned AFTER_RESTART = NEED_NO_FAILURE | NEED_TEST;
/* Only a restart of all nodes fails so often that it is worth waiting for. */
constexpr unsigned AFTER_RESTART_OF_ALL = AFTER_RESTART | NEED_PLAY;

const struct row_type plan_row_types[TRY_FAULTS] = {
    /* ---- simple faults ----------------------------------------------------------------------- */
    [TRY_ISOLATE] =
        {
            .name = "isolate @",
            .plain_name = "@ cut off",
            .file_name = "isolate",
            .sentence = "One node loses its links to the others.",
            .steps = {"isolate: \"@\""},
            .seconds = 5,
            .targets = TARGETS_EACH_NODE,
            .is_partition = true,
            .leaves_minority = true,
            .test = SAVED_PARTITIONS,
            .random_kinds = DRAWS(PARTITION),
        },
    [TRY_SLOW_NODE] =
        {
            .name = "slow @",
            .plain_name = "@ slow",
            .file_name = "slow",
            .sentence = "One node's packets are delayed by 300 ms.",
            .steps = {"delay: {link: \"@->rest\", by: 300ms}"},
            .seconds = 3,
            .targets = TARGETS_EACH_SERVICE,
            .test = SAVED_SLOW_NODES,
        },
    [TRY_SPLIT] =
        {
            .name = "split @ / rest",
            .file_name = "split",
            .sentence = "Just under half of the servers are cut off from the rest.",
            .steps = {"split: \"@ / rest\""},
            .seconds = 5,
            .targets = TARGETS_MINORITY,
            .needs_second_node = true,
            .is_partition = true,
            .leaves_minority = true,
            .test = SAVED_PARTITIONS,
            .random_kinds = DRAWS(PARTITION),
        },
    [TRY_ONE_WAY] =
        {
            .name = "cut @->rest",
            .file_name = "one-way-cut",
            .sentence =
                "One node's packets to the others are dropped, but it still receives theirs.",
            .steps = {"cut: \"@->rest\""},
            .seconds = 5,
            .targets = TARGETS_ONE_NODE,
            .voter = 2,
            .needs_second_node = true,
            .is_partition = true,
            .test = SAVED_DISTURBANCES,
            .random_kinds = DRAWS(PARTITION),
        },
    [TRY_SLOW_NETWORK] =
        {
            .name = "delay and loss",
            .file_name = "delay-and-loss",
            .sentence =
                "Each link between nodes gets 30 ms of latency, and loses 3% of its packets.",
            .steps = {"delay: {link: all->all, by: 30ms}", "loss: {link: all->all, by: 3%}"},
            .seconds = 3,
            .targets = TARGETS_ALL,
            .needs_second_node = true,
            .test = SAVED_DISTURBANCES,
            .random_kinds = DRAWS(DELAY),
        },
    /* A server that measures timeouts on the wall clock pauses when the offset ends. */
    [TRY_CLOCK] =
        {
            .name = "clock @ +5s",
            .file_name = "clock",
            .sentence = "One node's clock jumps ahead by 5 s, and then back.",
            .steps = {"clock: {node: \"@\", offset: +5s}"},
            .seconds = 2,
            .targets = TARGETS_LEASES,
            .voter = 4,
            .test = SAVED_DISTURBANCES,
        },
    [TRY_PAUSE] =
        {
            .name = "pause @",
            .plain_name = "@ frozen",
            .file_name = "pause",
            .sentence = "One node is frozen for a while.",
            .steps = {"pause: \"@\""},
            .seconds = 4,
            .targets = TARGETS_EACH_GROUP,
            .voter = 5,
            .harm = HARM_PAUSE,
            .test = SAVED_DISTURBANCES,
            .random_kinds = DRAWS(PAUSE),
        },
    [TRY_KILL] =
        {
            .name = "kill @",
            .plain_name = "@ down",
            .file_name = "kill",
            .sentence = "One node is killed, and restarted later.",
            .steps = {"kill: \"@\""},
            .seconds = 4,
            .targets = TARGETS_EACH_GROUP,
            .voter = 6,
            .needs_second_node = true,
            .harm = HARM_KILL,
            .test = SAVED_KILL_ONE,
        },
    /* It comes first, because a partition may wait long for a failover. Between two isolations, it
     * could move the leader to a node that has had its turn. */
    [TRY_KILL_ALL] =
        {
            .name = "kill all",
            .file_name = "kill-all",
            .sentence = "All nodes are killed at once, and restarted.",
            .steps = {"kill: @"},
            .seconds = 1,
            .targets = TARGETS_ALL,
            .comes_first = true,
            .harm = HARM_KILL,
            .harms_all = true,
            .test = SAVED_KILL_ALL,
            .random_kinds = DRAWS(KILL),
        },
    [TRY_POWER] =
        {
            .name = "power-off all",
            .file_name = "power-off",
            .sentence = "All nodes lose power, and with it the data that they have not synced.",
            .steps = {"power-off: @"},
            .seconds = 1,
            .targets = TARGETS_ALL,
            .harm = HARM_POWER_LOSS,
            .harms_all = true,
            .setup = SETUP_POWER,
            .test = SAVED_POWER,
            .random_kinds = DRAWS(POWER_OFF),
        },
    [TRY_POWER_NODE] =
        {
            .name = "power-off @",
            .file_name = "power-off-one",
            .sentence = "The selected nodes lose power.",
            .steps = {"power-off: \"@\""},
            .seconds = 4,
            .harm = HARM_POWER_LOSS,
            .setup = SETUP_POWER_NODE,
            .test = SAVED_POWER_NODE,
        },
    [TRY_SCRIPTS] =
        {
            .name = "restart by script",
            .file_name = "node-scripts",
            .sentence =
                "All nodes are killed, and restart through the scripts that other rows skip.",
            .steps = {"kill: @"},
            .seconds = 1,
            .targets = TARGETS_SCRIPTED,
            .harm = HARM_KILL,
            .harms_all = true,
            .setup = SETUP_SCRIPTS,
            .test = SAVED_SCRIPTS,
        },

    /* ---- compound faults --------------------------------------------------------------------- */
    /* The time that the cluster needs after `kill all` is part of the schedules' cost. */
    [TRY_COMPOUND] =
        {
            .name = "compound",
            .file_name = "compound",
            .sentence = "Each fault replaces the previous one.",
            .prerequisite = {TRY_KILL_ALL, NEED_PLAY | NEED_FAILOVER},
            .targets = TARGETS_SCHEDULES,
            .is_partition = true,
            .setup = SETUP_COMPOUND,
        },
    [TRY_STALE_FOLLOWER] =
        {
            .name = "stale follower returns",
            .plain_name = "stale node returns",
            .file_name = "stale-follower",
            .sentence = "An isolation moves from a follower to the leader.",
            .compound = &compound_schedules[COMPOUND_STALE_FOLLOWER],
            .targets = TARGETS_CAST,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION),
        },
    [TRY_CHASE] =
        {
            .name = "chase the leader",
            .plain_name = "moving isolation",
            .file_name = "chase",
            .sentence = "Each new leader is isolated after its first write.",
            .compound = &compound_schedules[COMPOUND_CHASE],
            .targets = TARGETS_CAST,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION),
        },
    [TRY_DIVERGENCE] =
        {
            .name = "diverge and restart",
            .file_name = "diverge",
            .sentence = "A deposed leader rejoins, and then restarts.",
            .compound = &compound_schedules[COMPOUND_DIVERGENCE],
            .prerequisite = {TRY_KILL_ALL, NEED_PASS},
            .targets = TARGETS_CAST,
            .harm = HARM_KILL,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION) | DRAWS(KILL),
        },
    [TRY_LONG_LAG] =
        {
            .name = "long lag",
            .file_name = "long-lag",
            .sentence = "A follower misses 220 writes.",
            .compound = &compound_schedules[COMPOUND_LONG_LAG],
            .targets = TARGETS_CAST,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION),
        },
    [TRY_STAGGERED_RESTART] =
        {
            .name = "staggered restart",
            .file_name = "staggered-restart",
            .sentence = "All nodes are killed, and one starts late.",
            .compound = &compound_schedules[COMPOUND_STAGGERED_RESTART],
            .prerequisite = {TRY_KILL_ALL, NEED_PASS},
            .targets = TARGETS_CAST,
            .harm = HARM_KILL,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION) | DRAWS(KILL),
        },
    [TRY_SLOW_REPLIES] =
        {
            .name = "slow replies",
            .file_name = "slow-replies",
            .sentence = "Packets to the leader are delayed, and then its own are dropped.",
            .compound = &compound_schedules[COMPOUND_SLOW_REPLIES],
            .targets = TARGETS_CAST,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION),
        },
    [TRY_MAJORITY_POWER] =
        {
            .name = "majority loses power",
            .file_name = "majority-power",
            .sentence = "A majority loses power while the rest is behind.",
            .compound = &compound_schedules[COMPOUND_MAJORITY_POWER_LOSS],
            .prerequisite = {TRY_POWER, NEED_PASS},
            .targets = TARGETS_CAST,
            .harm = HARM_POWER_LOSS,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND_POWER,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION) | DRAWS(POWER_OFF),
        },
    [TRY_TORN_WRITES] =
        {
            .name = "torn writes",
            .file_name = "torn-writes",
            .sentence = "Nodes lose power during a sync.",
            .compound = &compound_schedules[COMPOUND_TORN_WRITES],
            .prerequisite = {TRY_POWER, NEED_PASS},
            .targets = TARGETS_CAST,
            .harm = HARM_POWER_LOSS,
            .setup = SETUP_COMPOUND,
            .test = SAVED_COMPOUND_POWER,
            .random_kinds = DRAWS(COMPOUND) | DRAWS(PARTITION) | DRAWS(POWER_OFF),
        },

    /* ---- work that is half done -------------------------------------------------------------- */
    [TRY_CRASH_HALFWAY] =
        {
            .name = "crash @ halfway",
            .file_name = "crash-halfway",
            .sentence = "A caller's links are slowed, and it is then killed, three times.",
            .halfway = &halfway_schedules[HALFWAY_CRASH],
            .prerequisite = {TRY_KILL, AFTER_RESTART},
            .targets = TARGETS_CALLERS,
            .harm = HARM_KILL,
            .setup = SETUP_HALFWAY,
            .test = SAVED_HALFWAY,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(KILL),
        },
    [TRY_CRASH_ALL_HALFWAY] =
        {
            .name = "crash all halfway",
            .file_name = "crash-all-halfway",
            .sentence = "All links are slowed before all nodes are killed.",
            .halfway = &halfway_schedules[HALFWAY_CRASH_ALL],
            .prerequisite = {TRY_KILL_ALL, AFTER_RESTART_OF_ALL},
            .targets = TARGETS_ALL_PEERS,
            .harm = HARM_KILL,
            .harms_all = true,
            .setup = SETUP_HALFWAY,
            .test = SAVED_HALFWAY,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(KILL),
        },
    [TRY_LOST_REPLIES] =
        {
            .name = "lose replies of @",
            .file_name = "lost-replies",
            .sentence =
                "Resets replace a node's replies, and it is then killed unless it is spared.",
            .halfway = &halfway_schedules[HALFWAY_LOST_REPLIES],
            .prerequisite = {TRY_KILL, AFTER_RESTART},
            .targets = TARGETS_CALLEES,
            .harm = HARM_KILL,
            .setup = SETUP_HALFWAY,
            .test = SAVED_HALFWAY,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(KILL),
        },
    [TRY_FREEZE_HALFWAY] =
        {
            .name = "freeze @",
            .file_name = "freeze-halfway",
            .sentence = "Replies are held, and their receiver is paused.",
            .halfway = &halfway_schedules[HALFWAY_FREEZE],
            .prerequisite = {TRY_PAUSE, NEED_NO_FAILURE},
            .targets = TARGETS_AWAITING,
            .harm = HARM_PAUSE,
            .setup = SETUP_HALFWAY,
            .test = SAVED_HALFWAY,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(PAUSE),
        },
    [TRY_UNPLUG_HALFWAY] =
        {
            .name = "unplug @ halfway",
            .file_name = "unplug-halfway",
            .sentence = "A peer's links are slowed, and then cut.",
            .halfway = &halfway_schedules[HALFWAY_UNPLUG],
            .prerequisite = {TRY_ISOLATE, NEED_NO_FAILURE},
            .targets = TARGETS_PEERS,
            .setup = SETUP_HALFWAY,
            .test = SAVED_HALFWAY,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(PARTITION),
        },
    [TRY_POWER_HALFWAY] =
        {
            .name = "power loss halfway",
            .file_name = "power-loss-halfway",
            .sentence = "All links are slowed before all nodes lose power.",
            .halfway = &halfway_schedules[HALFWAY_POWER_LOSS],
            .prerequisite = {TRY_POWER, AFTER_RESTART_OF_ALL},
            .targets = TARGETS_ALL_PEERS,
            .harm = HARM_POWER_LOSS,
            .harms_all = true,
            .setup = SETUP_POWER_HALFWAY,
            .test = SAVED_HALFWAY_POWER,
            .random_kinds = DRAWS(HALFWAY) | DRAWS(POWER_OFF),
        },
    [TRY_HEAVY_LOSS] =
        {
            .name = "heavy loss",
            .file_name = "heavy-loss",
            .sentence = "Many clients read while a quarter of the packets are lost.",
            .halfway = &halfway_schedules[HALFWAY_HEAVY_LOSS],
            .prerequisite = {TRY_SLOW_NETWORK, NEED_NO_FAILURE},
            .targets = TARGETS_ALL_PEERS,
            .needs_consensus = true,
            .setup = SETUP_READERS,
            .test = SAVED_HEAVY_LOSS,
            .random_kinds = DRAWS(HALFWAY),
        },

    /* ---- rows that only hold a result -------------------------------------------------------- */
    [TRY_FINAL_AUDIT] =
        {
            .name = "final audit",
            .file_name = "final-audit",
            .sentence = "Sever checks a cluster once more before it stops it.",
        },
    [TRY_NO_FAULT] =
        {
            .name = "no fault",
            .file_name = "no-fault",
            .sentence = "The load runs on the healthy cluster.",
        },
    [TRY_SEARCH] =
        {
            .name = "search",
            .file_name = "search",
            .sentence = "Each seed draws other random faults.",
        },
};
