/* Represents the process that `sever wrap` runs in a lab node, as a value and as JSON
 * (proxy/doc/API.md). severd does not start it, and only stores what `sever wrap` reports. */
#ifndef SEVER_WIRE_LAB_PROCESS_H
#define SEVER_WIRE_LAB_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

enum wire_process_state {
    WIRE_PROCESS_RUNNING,
    WIRE_PROCESS_EXITED,
    WIRE_PROCESS_RESTARTING, /* It has exited, and a requested restart is pending. */
};

struct wire_process {
    enum wire_process_state state;
    pid_t pid;   /* This is set only while the process runs. */
    bool leader; /* The running process claims to be the leader of its cluster. */
    bool paused;
    /* The rest describes a process that is not running. */
    unsigned exit_status, signal;  /* signal is 0 unless a signal ended it */
    char error[ERROR_MESSAGE_MAX]; /* why the last restart failed, or "" */
};

/* Refuses unknown keys and values out of range with -EINVAL, and a NULL `json` with -ENOENT.
 * It then leaves *out untouched. */
[[nodiscard]]
int wire_decode_process(json_t *json, struct wire_process *out, struct error *error);
/* Returns a new reference. */
json_t *wire_encode_process(const struct wire_process *process);
/* Appends "exited with status 3" or "killed by signal 11". */
void wire_describe_exit(const struct wire_process *process, struct text *out);

#endif
