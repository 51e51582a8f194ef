/* Sorts syncs into classes, and finds the rare ones.
 *
 * Nearly all syncs of a server are those of its log. The delicate ones come when it replaces a
 * manifest, writes a snapshot or recovers. A class names the files of the previous sync and of this
 * one, as in "wal/#.wal > snap/db". Each name has the last two components of the path, with # in
 * place of numbers and random words. Replay files store classes, so these rules must not change. */
#ifndef SEVER_CHAOS_DISK_SYNC_CLASS_H
#define SEVER_CHAOS_DISK_SYNC_CLASS_H

#include "chaos/disk/fault.h"

enum { SYNC_CLASSES_MAX = 128 };

/* What one node has synced in this run. It contains no pointers, so it can be sent as it is. */
struct sync_counts {
    struct sync_count {
        uint32_t hash;
        uint32_t seen;
        uint32_t passed; /* the number of syncs since the current aim was set */
        uint32_t hits;   /* the number of faults that came during such a sync */
    } classes[SYNC_CLASSES_MAX];
};

/* Replaces the class of the previous sync, or "" at first, with that of a sync of this path. */
void sync_class_advance(char sync_class[DISK_PATTERN_MAX], const char *path);
/* The pattern is a glob. One without ">" ignores the previous sync, and "" matches every class. */
bool sync_class_matches(const char *pattern, const char *sync_class);
/* Adds a class in quotes to a list for the user, unless it is there. A full list ends in "...". */
void sync_class_list(char list[DISK_PASSED_MAX], const char *sync_class);
/* Returns the counts of a class. In a full table, a new class replaces the least frequent one. */
struct sync_count *sync_class_find(struct sync_counts *counts, const char *sync_class);
/* Decides with these random bits whether a fault that waits for a rare sync takes this one. */
bool sync_class_is_chosen(const struct sync_counts *counts, const struct sync_count *count,
                          uint64_t bits);

#endif
