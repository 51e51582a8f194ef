/* Reads the owners of an image's files from the headers of a tar archive. An unpacked tree cannot
 * have them without privileges. */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "chaos/image/owners.h"

enum { BUFFER_BYTES = 256 << 10, TAR_BLOCK_BYTES = 512 };

struct source {
    int fd;
    gzFile file; /* It owns the descriptor, and also reads a file that is not compressed. */
    size_t offset;
    bool has_ended;
    struct image_progress *progress;
    struct error interruption;
    char buffer[BUFFER_BYTES];
};

/* Some tools, such as `umoci insert`, end a layer right after the data of its last file. The
 * engines accept that, so this adds the missing padding and the two blocks that end an archive. */
static la_ssize_t read_source(struct archive *archive, void *context, const void **bytes)
{
    struct source *source = context;
    int status = Z_OK;
    *bytes = source->buffer;
    if (image_progress_wait(source->progress, "unpacking", source->fd, -1, &source->interruption))
        return -1;
    int count = gzread(source->file, source->buffer, BUFFER_BYTES);
    const char *message = gzerror(source->file, &status);
    if (status != Z_OK) {
        archive_set_error(archive, EIO, "%s", message);
        return -1;
    }
    source->offset += (size_t)count;
    if (count > 0 || source->has_ended)
        return count;
    size_t zeros = -source->offset % TAR_BLOCK_BYTES + 2 * (size_t)TAR_BLOCK_BYTES;
    memset(source->buffer, 0, zeros);
    source->has_ended = true;
    return (la_ssize_t)zeros;
}

static void add_entry(struct archive_entry *entry, json_t *map)
{
    const char *name = archive_entry_pathname(entry) ?: "";
    json_int_t user = archive_entry_uid(entry), group = archive_entry_gid(entry);
    name += strncmp(name, "./", 2) == 0 ? 2 : strspn(name, "/");
    size_t length = strlen(name) - (*name && name[strlen(name) - 1] == '/');
    if (user || group)
        json_object_setn_new_nocheck(map, name, length, json_pack("[I, I]", user, group));
    else
        json_object_deln(map, name, length);
}

[[nodiscard]]
static int read_entries(struct source *source, json_t *map, struct error *error)
{
    struct archive *archive = memory_must(archive_read_new());
    struct archive_entry *entry;
    int count = 0;
    archive_read_support_format_tar(archive);
    int status = archive_read_open(archive, source, NULL, read_source, NULL);
    while (status == ARCHIVE_OK) {
        status = archive_read_next_header(archive, &entry);
        /* The C locale causes a warning for a name that is not ASCII, but its bytes are kept. */
        status = status == ARCHIVE_WARN ? ARCHIVE_OK : status;
        if (status == ARCHIVE_OK) {
            add_entry(entry, map);
            count++;
        }
    }
    if (source->interruption.code)
        count = error_set(error, source->interruption.code, "%s", source->interruption.message);
    else if (status != ARCHIVE_EOF)
        count = error_set(error, -EPROTO, "cannot read the list of its files: %s",
                          archive_error_string(archive) ?: "the archive is damaged");
    archive_read_free(archive);
    return count;
}

int image_owners_read_archive(const char *path, json_t *map, struct image_progress *progress,
                              struct error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, -errno, "cannot read %.300s: %s", path, strerror(errno));
    struct source *source = memory_allocate_zeroed(1, sizeof(*source));
    source->fd = fd;
    source->file = memory_must(gzdopen(fd, "r"));
    source->progress = progress;
    gzbuffer(source->file, BUFFER_BYTES / 2);
    int count = read_entries(source, map, error);
    gzclose(source->file);
    free(source);
    return count;
}
