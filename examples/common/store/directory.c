/* Checks the owner of the data directory, and creates its files atomically. */
#include "examples/common/store/directory.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/text.h"

int store_fail(struct error *error, int code, const char *what, const char *path)
{
    return error_set(error, code, "%s %s: %s", what, path, strerror(-code));
}

/* A new file whose name could not be synced is removed, or the next start would think it durable.
 */
int directory_write_file(const struct store_directory *directory, const char *name,
                         const void *bytes, size_t length, bool replaces)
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
    else if ((code = io->sync(files, files->directory, false)) && !replaces)
        io->remove(files, name);
    return code;
}

/* Versions that know only format 1 refuse any other identity, and tell the user to look at it. */
static void write_identity(const struct store_directory *directory, unsigned format,
                           struct text *text)
{
    text_append(text, "raftkv %u\nnode %s\ncluster %s\n", format, directory->node,
                directory->cluster);
    if (format > 1)
        text_append(text,
                    "incarnation %" PRIu64 "\n"
                    "This directory needs a version of raftkv that supports snapshots.\n",
                    directory->incarnation);
}

[[nodiscard]]
static int read_identity(struct store_directory *directory, const char *found, size_t size,
                         struct error *error)
{
    static const char label[] = "\nincarnation ";
    const char *path = directory->files.path, *number = strstr(found, label);
    unsigned format = number ? 2 : 1;
    directory->incarnation = 0;
    for (const char *at = number ? number + strlen(label) : ""; *at >= '0' && *at <= '9'; at++)
        directory->incarnation = directory->incarnation * 10 + (uint64_t)(*at - '0');
    struct text wanted = {0};
    write_identity(directory, format, &wanted);
    if (size == wanted.length && memcmp(found, text_get(&wanted), size) == 0)
        directory->format = format;
    text_free(&wanted);
    if (directory->format)
        return 0;
    if (strncmp(found, "raftkv ", 7) == 0 && found[7] > '2' && found[7] <= '9')
        return error_set(error, -EPERM, "%s has format %c, which needs a newer version of raftkv",
                         path, found[7]);
    return error_set(error, -EPERM,
                     "%s belongs to another node or cluster (see %s/identity): this is node %s of "
                     "cluster %s",
                     path, path, directory->node, directory->cluster);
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
    struct text text = {0};
    if (size)
        text_append_bytes(&text, found, size);
    io->unmap(found, size);
    code = read_identity(directory, text_get(&text), size, error);
    text_free(&text);
    return code;
}

int directory_identify(struct store_directory *directory, unsigned format, struct error *error)
{
    struct text text = {0};
    write_identity(directory, format, &text);
    int code = directory_write_file(directory, "identity", text_get(&text), text.length,
                                    directory->format > 0);
    text_free(&text);
    if (code)
        return store_fail(error, code, "can't write the identity in", directory->files.path);
    directory->format = format;
    return 0;
}
