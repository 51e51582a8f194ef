/* Defines the messages between the guest's kernel and `sever debug`, which travel through a
 * SOCK_SEQPACKET socket (the option sever.debug). An ordinary run has a file instead, in which the
 * reports follow the request. This header is an interface that both Sever and the kernel include,
 * and it may be used under the licence of either. */
#ifndef SEVER_VIRTUAL_KERNEL_DEBUG_H
#define SEVER_VIRTUAL_KERNEL_DEBUG_H

#ifndef __KERNEL__
#include <stdint.h>
#endif

enum { SEVER_NAME_MAX = 72, SEVER_PATH_MAX = 1024, SEVER_DATA_MAX = 66 * 1024 };
enum { SEVER_CHECKPOINT_NS = 10000000 };

/* A point of the run, which is always the return from a system call. */
struct sever_position {
    uint64_t calls;       /* the number of such returns so far */
    uint64_t now_ns;      /* the monotonic time */
    uint64_t fingerprint; /* a hash of their times, threads, addresses and output, and of packets */
};

/* The host sends this before the boot. A field that is 0 requests nothing. */
struct sever_request {
    uint64_t key;           /* The fingerprints depend on this secret, so they reveal no data. */
    uint64_t stop_calls;    /* Stop at this position, and start the agent. */
    uint64_t stop_ns;       /* Do so at the first position from this time on. */
    uint32_t core_exit;     /* Write a core file at the abnormal exit with this number, from 1. */
    uint32_t wants_packets; /* Report every packet. */
    uint32_t keeps_running; /* Do not freeze the run's processes at the stop. */
    char directory[32];     /* the host's directory for the file "core" */
    char agent[2][32];      /* the agent's program and argument */
    char never_frozen[16];  /* the name of a program that the session needs */
};

enum sever_report_kind {
    SEVER_REPORT_CHECKPOINT, /* This is the first position in a period of SEVER_CHECKPOINT_NS. */
    SEVER_REPORT_STOP,       /* The kernel then waits for the first message to the agent. */
    SEVER_REPORT_END,        /* The data is that of SEVER_CALL_END. */
    SEVER_REPORT_EXIT, /* The data is a struct sever_exit, and the position precedes its cause. */
    SEVER_REPORT_CORE, /* The core file is complete. */
    SEVER_REPORT_SENT, /* The data of these three is an Ethernet frame. */
    SEVER_REPORT_RECEIVED,
    SEVER_REPORT_LOOPBACK,
    SEVER_REPORT_BLOCKED, /* The session seems to wait for a frozen process. */
    SEVER_REPORT_AGENT,   /* The data is that of SEVER_CALL_SEND. */
};

/* Each message from the kernel begins with this, and the rest is its data. */
struct sever_report {
    uint32_t kind;
    uint32_t size; /* of the data */
    struct sever_position position;
    uint64_t wall_ns;
    char host_name[SEVER_NAME_MAX]; /* This is the node's name in a lab, and otherwise empty. */
};

/* An exit is abnormal if its status is not 0 and its cause is not SIGKILL. */
struct sever_exit {
    uint64_t started_ns;
    uint32_t status; /* a wait status, whose core flag is set if the signal can dump core */
    char program[SEVER_PATH_MAX], directory[SEVER_PATH_MAX];
};

/* Programs in the guest call prctl(SEVER_PRCTL, call, data, size). */
enum { SEVER_PRCTL = 0x53455652 };
enum sever_call {
    SEVER_CALL_END,     /* The run is about to stop its nodes. During a session, this blocks. */
    SEVER_CALL_SEND,    /* Sends a message to the host. */
    SEVER_CALL_RECEIVE, /* Waits for a message from the host, and returns its size. */
    SEVER_CALL_INPUT,   /* Declares that the caller's standard input comes from the user. */
};

#endif
