/* A job is a short sequence of slow file operations. The server runs it on a background thread, and
 * the simulator runs one operation at a time between the node's turns. */
#ifndef COMMON_STORE_JOB_H
#define COMMON_STORE_JOB_H

#include "examples/common/store/files.h"

/* The steps of a job run in this order. */
enum store_step {
    STORE_CREATE = 1,          /* Creates an empty `snapshot.new`, and sets `file`. */
    STORE_WRITE = 2,           /* Writes `bytes` at `offset`. */
    STORE_TRUNCATE = 4,        /* Truncates the file to `offset` bytes. */
    STORE_SYNC = 8,            /* Makes the file's content durable. */
    STORE_RENAME = 16,         /* Renames `snapshot.new` to `snapshot`. */
    STORE_SYNC_DIRECTORY = 32, /* Makes the new name durable. */
    STORE_CLOSE = 64,          /* The last close of a replaced file frees its blocks. */
};

struct store_job {
    const struct store_files *files;
    unsigned steps; /* These steps are still to be done. */
    int file;
    const uint8_t *bytes;
    size_t length, offset;
    int code; /* A failure ends the job, and leaves a negative errno here. */
};

/* Performs the next step. Returns true when the job is over. */
bool store_job_step(struct store_job *job);

#endif
