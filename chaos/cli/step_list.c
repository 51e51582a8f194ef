#include "chaos/cli/step_list.h"

#include <stdio.h>
#include <string.h>

#include "chaos/cli/topics.h"
#include "proxy/fault/type.h"

static const struct {
    const char *key, *phrase;
    const char *heading; /* It begins a group. */
} steps[] = {
    {"split", "partition the network into groups of nodes", "Partitions"},
    {"isolate", "cut nodes off from all others", NULL},
    {"cut", "cut a link, in one direction or both", NULL},
    {"heal", "end one partition, or all of them", NULL},
    {"fault", "inject any type of link fault, with all of its parameters", "Link faults"},
    {"clear", "end one link fault, or all link, clock, CPU and disk faults", NULL},
    {"kill", "crash nodes with SIGKILL", "Processes and clocks"},
    {"stop", "shut nodes down with SIGTERM", NULL},
    {"restart", "start nodes again", NULL},
    {"pause", "freeze nodes", NULL},
    {"resume", "let paused nodes continue", NULL},
    {"cpu", "slow the processes of nodes", NULL},
    {"clock", "skew the wall clocks of nodes", NULL},
    {"power-off", "cut the power, so that unsynced writes are lost", "Disks"},
    {"disk", "make a disk slow, full or faulty, or damage a file", NULL},
    {"run", "run a command during the test", "Commands"},
    {"check", "run a command that must succeed", NULL},
    {"delete", "delete pods", "Kubernetes"},
    {"rollout", "replace all pods of a workload in turn", NULL},
    {"add", "make a node a member", "Membership"},
    {"remove", "end a node's membership", NULL},
    {"transfer", "hand the leadership to a node", NULL},
    {"snapshot", "make nodes take a snapshot", NULL},
};

static void print_step(const char *key, const char *phrase)
{
    printf("  %-12s  %s\n", key, phrase);
}

static void print_link_faults(void)
{
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        const struct fault_verb *verb = &fault_type_of(type)->verb;
        if (verb->summary && topics_has_step(verb->word))
            print_step(verb->word, verb->summary);
    }
}

void step_list_print(void)
{
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        if (steps[i].heading)
            printf("%s:\n", steps[i].heading);
        if (strcmp(steps[i].key, "fault") == 0)
            print_link_faults();
        print_step(steps[i].key, steps[i].phrase);
    }
    printf("\n`sever help step KEY` explains a step, with an example.\n");
}
