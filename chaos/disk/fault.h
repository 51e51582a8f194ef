/* The description of a disk fault, with its parser and its printer. Experiments, severctl, the
 * file system and the simulator all use it. It contains no pointers, so it can be sent as it is. */
#ifndef SEVER_CHAOS_DISK_FAULT_H
#define SEVER_CHAOS_DISK_FAULT_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

enum { DISK_PATTERN_MAX = 128, DISK_MEMORY_DEFAULT = 64 << 20, DISK_SKIP_MAX = 1000000 };
enum { DISK_PASSED_MAX = 400 };

enum disk_fault_kind {
    DISK_HEALTHY, /* This ends the active fault. Its name is "none". */
    /* These faults last until another one replaces them. A disk has one of them at a time. */
    DISK_SLOW_READ,
    DISK_SLOW_WRITE,
    DISK_SLOW_FSYNC,
    DISK_FULL,        /* Whatever needs more space fails with ENOSPC. */
    DISK_WRITE_ERROR, /* EIO */
    DISK_FSYNC_ERROR, /* EIO */
    DISK_READ_ERROR,  /* EIO */
    DISK_READ_ONLY,   /* Every change fails with EROFS. */
    /* These happen once, while the node is down, and leave the active fault as it is. */
    DISK_CORRUPT,  /* inverts `bytes` bytes of one file, at an offset that the seed chooses */
    DISK_TRUNCATE, /* removes the last `bytes` bytes of one file */
    DISK_POWER_OFF,
    DISK_FAULT_KINDS
};

enum disk_operation { DISK_NO_OPERATION, DISK_SYNC, DISK_RENAME, DISK_WRITE, DISK_OPERATIONS };
extern const char *const disk_operation_names[DISK_OPERATIONS];

/* An aimed fault waits until a node is in the middle of a disk operation. */
struct disk_aim {
    enum disk_operation during;
    char sync_class[DISK_PATTERN_MAX]; /* Only these syncs count. See sync_class.h. */
    uint64_t skip;                     /* This many such operations complete first. */
    /* The fault comes anyway after this time. With 0, the operation is required. */
    uint64_t within_ns;
    /* Unless this is 0, the disk chooses a rare sync with it, or any sync in the last quarter of
     * the time. Only the random nemesis sets it. */
    uint64_t rare_seed;
};

/* How far a disk has come with its aim. Only an aim with `rare_seed` chooses a sync. */
struct disk_progress {
    bool has_stopped, is_rare;
    char sync_class[DISK_PATTERN_MAX]; /* the class of the chosen sync, or "" */
    uint64_t skipped;             /* the number of earlier syncs of that class, or of all classes */
    char passed[DISK_PASSED_MAX]; /* This lists the classes of the syncs that the aim has met. */
};

struct disk_fault {
    enum disk_fault_kind kind;
    char path[DISK_PATTERN_MAX]; /* The fault is limited to these files, unless this is "". */
    uint64_t delay_ns;           /* the delay of each slow operation */
    uint64_t bytes;              /* the number of bytes to damage; 0 lets the seed choose */
    uint64_t seed;               /* chooses the torn sectors, the damage and the failures */
    uint32_t probability_ppb;    /* the share of the operations that fail, or 0 for all */
    bool torn;                   /* Some unsynced sectors and names survive the power loss. */
    struct disk_aim aim;
};

struct disk_options {
    bool strict_names;     /* A name is durable only after an fsync of its directory. */
    uint64_t memory_bytes; /* Unsynced data beyond this bound is written back. */
    /* The disk holds writable layers of overlayfs, as LAYER/files and LAYER/work. Paths in faults
     * and effects omit these two components. */
    bool is_layered;
};

/* Returns a name such as "slow-fsync". */
const char *disk_fault_name(enum disk_fault_kind kind);
/* Returns true for the kinds that last, and for DISK_HEALTHY. */
bool disk_fault_lasts(enum disk_fault_kind kind);
bool disk_fault_is_slow(enum disk_fault_kind kind);
/* Returns true for a corruption and a truncation. */
bool disk_fault_damages(enum disk_fault_kind kind);
/* Returns whether the fault applies to a path, which is relative to the disk's root. A pattern
 * without a slash is compared with the file's name, and any other one with the whole path. */
bool disk_fault_matches(const struct disk_fault *fault, const char *path);

/* Sets one of the keys fault, path, delay, bytes, probability, seed and torn. Returns 0 or
 * -EINVAL. */
[[nodiscard]]
int disk_fault_set(struct disk_fault *fault, const char *key, const char *value,
                   struct error *error);
/* Sets the pattern for the class of a sync. Returns 0 or -EINVAL. */
[[nodiscard]]
int disk_aim_set_class(struct disk_aim *aim, const char *value, struct error *error);
/* Fails with -EINVAL if the kind lacks a key that it needs, or has one that it doesn't take. */
[[nodiscard]]
int disk_fault_check(const struct disk_fault *fault, struct error *error);
/* Appends the keys that are set, except for the kind, as in `, delay: 2s, path: "*.wal"`. */
void disk_fault_format(const struct disk_fault *fault, struct text *out);

#endif
