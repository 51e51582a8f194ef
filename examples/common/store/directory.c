/* Checks the owner of the data directory, and creates its files atomically. */
#include "examples/common/store/directory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/text.h"

int store_fail(struct error *error, int code, const char *what, const char *path)
{
    return error_set(error, code, "%s %s: %s", what, path, strerror(-code));
}

/* A file whose name could not be synced is removed, or the next start would think it durable. */
int directory_create_file(const struct store_directory *directory, const char *name,
                          const void *bytes, size_t length)
{
    const struct store_files *files = &directory->files;
    const struct store_file_operations *io = files->operations;
    char temporary[64];
    snprintf(temporary, sizeof(temporary), "%s.new", name);
    int file = io->open(files, temporary, true);
    if (file < 0)
        return file;
    int code = io->write(files, file, bytes, length, 0);
    if (!code)
        code = io->sync(files, file, false);
    io->close(files, file);
    if (!code)
        code = io->rename(files, temporary, name);
    if (code)
        io->remove(files, temporary);
    else if ((code = io->sync(files, files->directory, false)))
        io->remove(files, name);
    return code;
}

static void write_identity(const struct store_directory *directory, struct text *text)
{
    text_append(text, "raftkv 1\nnode %s\ncluster %s\n", directory->node, directory->cluster);
}

int directory_open(struct store_directory *directory, struct error *error)
{
    const struct store_files *files = &directory->files;
    const struct store_file_operations *io = files->operations;
    int code = io->sync(files, files->directory, false);
    if (code)
        return store_fail(error, code, "can't sync", files->path);
    int file = io->open(files, "identity", false);
    if (file < 0)
        return file == -ENOENT ? 0
                               : store_fail(error, file, "can't open the identity in", files->path);
    uint8_t *found;
    size_t size;
    code = io->map(files, file, &found, &size);
    io->close(files, file);
    if (code)
        return store_fail(error, code, "can't read the identity in", files->path);
    struct text wanted = {0};
    write_identity(directory, &wanted);
    directory->identified = size == wanted.length && memcmp(found, text_get(&wanted), size) == 0;
    io->unmap(found, size);
    text_free(&wanted);
    if (directory->identified)
        return 0;
    return error_set(error, -EPERM,
                     "%s belongs to another node or cluster (see %s/identity): this is node %s of "
                     "cluster %s",
                     files->path, files->path, directory->node, directory->cluster);
}

int directory_identify(struct store_directory *directory, struct error *error)
{
    struct text text = {0};
    write_identity(directory, &text);
    int code = directory_create_file(directory, "identity", text_get(&text), text.length);
    text_free(&text);
    if (code)
        return store_fail(error, code, "can't write the identity in", directory->files.path);
    directory->identified = true;
    return 0;
}
