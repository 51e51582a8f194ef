/* Decides whether a lost write counts in a test that Sever has chosen. loss.c has the table. */
#ifndef SEVER_CHAOS_DRAFT_LOSS_H
#define SEVER_CHAOS_DRAFT_LOSS_H

struct cluster_facts;

enum loss_rule { LOSS_FAILS, LOSS_WARNS, LOSS_IS_NORMAL };

enum loss_use {
    LOSS_IN_TRY,           /* a row of `sever try` */
    LOSS_IN_INIT,          /* a file of `sever init` */
    LOSS_IN_LOAD,          /* a wrap that has no other load than Sever's choice, and its test */
    LOSS_IN_RECORDED_TEST, /* the test of any other wrap, and the load of a stack with probes */
    LOSS_USES,
};

enum loss_fact {
    LOSS_UNCHECKED = 1 << 0,    /* The workload cannot show a loss. */
    LOSS_CACHE = 1 << 1,        /* No node is configured to be durable. */
    LOSS_ASYNCHRONOUS = 1 << 2, /* Replicas may lack acknowledged writes. */
    LOSS_RESTART = 1 << 3,      /* The fault has restarted nodes. */
    LOSS_STACK_CLIENT = 1 << 4, /* Sever has chosen the writes to the store of a Compose file. */
    LOSS_VOLATILE = 1 << 5,     /* The store delays its commits, or has some tmpfs. */
    LOSS_LAB_DISKS = 1 << 6,    /* The user can inject disk faults in a lab. */
};

/* Returns those of these flags that follow from a survey. */
unsigned loss_facts_of(const struct cluster_facts *facts);
enum loss_rule loss_decide(enum loss_use use, unsigned facts);

#endif
