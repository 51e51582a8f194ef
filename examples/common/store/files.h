/* The store reaches its directory only through this interface. posix.c implements it with system
 * calls, and the simulator with its model of a disk, so both run the same recovery code.
 *
 * A file is a small number, like a descriptor. The functions return a negative errno on failure. */
#ifndef COMMON_STORE_FILES_H
#define COMMON_STORE_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

struct store_files;

struct store_file_operations {
    /* Returns the file. `create` makes it if it is missing, and empties it otherwise. */
    int (*open)(const struct store_files *files, const char *name, bool create);
    void (*close)(const struct store_files *files, int file);
    /* Provides the whole content until `unmap`. *bytes is NULL if the file is empty. */
    int (*map)(const struct store_files *files, int file, uint8_t **bytes, size_t *size);
    void (*unmap)(uint8_t *bytes, size_t size);
    /* Reads exactly `length` bytes, which must be within the file. */
    int (*read)(const struct store_files *files, int file, void *bytes, size_t length,
                size_t offset);
    int (*write)(const struct store_files *files, int file, const void *bytes, size_t length,
                 size_t offset);
    int (*truncate)(const struct store_files *files, int file, size_t size);
    /* This is fdatasync with `data_only`, and fsync without. `file` may be the directory. */
    int (*sync)(const struct store_files *files, int file, bool data_only);
    int (*rename)(const struct store_files *files, const char *from, const char *to);
    int (*remove)(const struct store_files *files, const char *name);
    /* Returns false if the disk is known to have less free space. This function may be NULL. */
    bool (*has_room)(const struct store_files *files, size_t bytes);
};

struct store_files {
    const struct store_file_operations *operations;
    void *context;
    const char *path; /* The directory's name, for messages. */
    int directory;
    uint32_t salt; /* A random number, which a new log takes for its checksums. */
};

/* Opens a real directory and locks it. A missing one is created, with mode 0700 and without its
 * parents. Returns -EBUSY if another process has the lock. */
[[nodiscard]]
int store_files_open(struct store_files *files, const char *path, struct error *error);

#endif
