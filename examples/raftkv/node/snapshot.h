/* Takes snapshots, reads them for followers, and receives them. snapshot.c explains how. */
#ifndef RAFTKV_NODE_SNAPSHOT_H
#define RAFTKV_NODE_SNAPSHOT_H

#include "examples/common/store/store.h"
#include "examples/raftkv/node/snapshot_file.h"

struct node;

enum snapshot_phase {
    SNAPSHOT_IDLE,
    SNAPSHOT_TAKING,
    SNAPSHOT_TAKEN, /* The final write of the node's own snapshot has begun. */
    SNAPSHOT_RECEIVING,
    SNAPSHOT_RECEIVED, /* The final write of the leader's snapshot has begun. */
};

/* A snapshot stays open while it is needed, even after a newer one has taken its name. */
struct snapshot_handle {
    uint64_t index; /* This is 0 for a snapshot that was abandoned. */
    int file;
    uint64_t checked;  /* The file has been verified up to here while it was being sent. */
    uint32_t checksum; /* It covers those bytes. */
};

struct snapshots {
    uint64_t index;            /* The current snapshot has this index. */
    uint64_t taken, installed; /* These count since the start of the process. */
    int failure;               /* A file operation has failed with this negative errno. */

    struct store *store; /* A node without a store takes no snapshots. */
    struct store_files files;
    struct snapshot_handle *handles;
    size_t handle_count;
    uint64_t wanted;  /* snapshot_request has asked for a snapshot that covers this index. */
    struct kv *trash; /* This replaced state machine is being freed. */

    struct store_job job;
    bool busy; /* The job has been started, and only its runner may touch it. */
    bool recycling;
    bool overflowed;      /* The last job has found no room on the disk. */
    uint64_t retry_ns;    /* After that, no snapshot begins before this time. */
    struct bytes writing; /* The job writes these bytes. */

    /* The rest describes the one snapshot that is being taken or received. */
    enum snapshot_phase phase;
    int file;         /* It is valid once `written` is not 0. */
    uint64_t written; /* the number of bytes passed to background jobs */
    struct bytes out; /* These bytes follow them. */
    bool complete;    /* No further bytes will be added to `out`. */
    struct raft_snapshot taking;
    uint32_t checksum;  /* It covers the bytes that have been given to jobs. */
    uint64_t log_bytes; /* The log had this size when the node began to take the snapshot. */
    struct snapshot_reader reader;
    uint64_t commit_index;     /* This was the commit index when the first chunk came. */
    struct raft_chunk *chunks; /* Those from `chunks_read` on have not been parsed yet. */
    size_t chunk_count, chunks_read;
};

/* Makes a complete snapshot file the node's state. This is the store's visitor at startup. */
[[nodiscard]]
int snapshot_load(void *node, const uint8_t *bytes, size_t size, struct store_position *position,
                  struct error *error);
/* Begins to work with a store that has just been opened in snapshots.files. */
[[nodiscard]]
int snapshot_open(struct node *node, struct store *store, struct error *error);
/* Frees everything. The job must not be running. */
void snapshot_close(struct node *node);

/* Returns whether a log of this length calls for a snapshot. `minimum` is --snapshot-bytes. */
bool snapshot_is_log_long(uint64_t entries, uint64_t bytes, uint64_t minimum, uint64_t last_size);
/* Requests a snapshot of all applied entries. It is done when snapshots.index covers them. If the
 * disk has no room, snapshots.wanted returns to 0. */
void snapshot_request(struct node *node);
/* Does a bounded amount of work, after the actions of a turn have been performed. Returns true if
 * it has added actions, which must be performed at once. */
bool snapshot_advance(struct node *node);
/* Returns whether another turn could do more work at once. */
bool snapshot_has_work(const struct node *node);

/* Fills in the chunk of an InstallSnapshot message. Returns false if the node has failed. */
bool snapshot_fill_chunk(struct node *node, const struct raft_message *message);
/* Queues the chunks of the actions. */
void snapshot_note_chunks(struct node *node, const struct raft_actions *actions);
/* Gives the received snapshot its final name and makes it the node's state. */
[[nodiscard]]
int snapshot_install(struct node *node, struct error *error);
/* Resets the state machine to the current snapshot. Only planted bugs make this necessary. */
void snapshot_restore(struct node *node);

/* Returns the job that must run in the background, or NULL. When it is over, call
 * snapshot_finish_job and give the node a turn. */
struct store_job *snapshot_job(struct node *node);
void snapshot_finish_job(struct node *node);

#endif
