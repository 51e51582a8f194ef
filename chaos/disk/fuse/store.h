/* Keeps a disk that covers a directory of the user, who may change that directory at any time.
 *
 * Theory of operation. The user's files stay untouched while the disk is mounted. The disk works in
 * a store, which is a directory with a unique name in DISK_STORE, and has these files:
 *
 *     journal       the original and the durable names (chaos/disk/journal.h)
 *     N.original    the imported contents of file number N: a copy, or a link if the file is large
 *     N             its durable contents, once the node has changed them
 *     I.removed     the original with index I in the journal, once the merge has removed its name
 *
 * A sync returns only when the store has its effect. At the end, merge.c applies the node's changes
 * to the directory. It reads nothing but the store, and each of its steps can be repeated, so the
 * recovery after a kill is the same merge. The store is finally renamed, and only then deleted.
 *
 * All functions work in the current directory. They print what the user has to know to standard
 * error, and sever shows these lines as warnings. They return 0 or -errno. */
#ifndef SEVER_CHAOS_DISK_FUSE_STORE_H
#define SEVER_CHAOS_DISK_FUSE_STORE_H

#include <sys/stat.h>

#include "chaos/disk/control.h"
#include "chaos/disk/journal.h"

#define STORE_JOURNAL "journal"
#define STORE_ORIGINAL ".original"
#define STORE_FINISHED ".finished" /* A store with this suffix has nothing of value. */

/* ---- store.c keeps the journal --------------------------------------------------------------- */

extern const struct disk_medium store_medium;

/* Creates a store in DISK_STORE, which must exist. The first sync of the disk ends the import. */
[[nodiscard]]
int store_begin(void);
void store_note_original(uint64_t directory, const char *name, uint64_t number,
                         const struct journal_status *status);
/* Records a file's new owner or mode. Without a store, this does nothing. */
void store_note_attributes(const struct disk *disk, const struct disk_file *file);
/* Merges the durable files into the directory, and deletes the store unless that fails. */
[[nodiscard]]
int store_finish(const struct disk *disk);
/* Deletes the store after a failed import. */
void store_abandon(void);
struct journal_status store_status_of(const struct stat *status);
/* Returns whether this name in the top directory belongs to Sever. */
bool store_reserves_name(const char *name);

/* ---- store_files.c keeps the contents -------------------------------------------------------- */

struct store_name {
    char text[48];
};
struct store_name store_name_of(uint64_t number, const char *suffix);

/* The descriptor of the store's directory stays the caller's. */
void store_files_use(int store);
/* Updates *status if the import itself has changed it. */
[[nodiscard]]
int store_files_import(uint64_t number, const char *path, struct stat *status);
[[nodiscard]]
int store_files_read(uint64_t number, void *bytes, size_t length, uint64_t offset);
[[nodiscard]]
int store_files_write(uint64_t number, const void *bytes, size_t length, uint64_t offset);
[[nodiscard]]
int store_files_resize(uint64_t number, uint64_t size);
void store_files_remove(uint64_t number);
/* Closes all files, after it has restored those that another program has taken from the store. */
[[nodiscard]]
int store_files_close(void);

/* ---- merge.c, conflicts.c and recover.c bring the files back --------------------------------- */

/* Merges the store with this name in DISK_STORE, and deletes it unless that fails. */
int merge_store(const char *name);

/* Links a file of `directory` to DISK_CONFLICTS/`group`/`path`. It may be linked there already. */
[[nodiscard]]
int conflicts_keep(int directory, const char *name, const char *group, const char *path);

/* Locks the directory until the process exits, and recovers what killed servers have left in it. */
[[nodiscard]]
int recover_directory(void);

#endif
