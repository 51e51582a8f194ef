/* Theory of operation. A shortened log consists of its first LOG_FILE_KEPT_BYTES, a marker of fixed
 * length, and the most recent output. The marker holds the count of dropped bytes, so the file is
 * the only state, and flock lets the writers take turns. The end of the file is always current. */
#include "chaos/process/log_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define MARKER_START "\n[sever: this log exceeded its size limit; bytes dropped here: "

enum { MARKER_BYTES = sizeof(MARKER_START) - 1 + 20 + 2, COPY_BYTES = 32 * 1024 };

int log_file_open(const char *path)
{
    return open(path, O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0644);
}

static uint64_t read_dropped(int fd)
{
    char marker[MARKER_BYTES + 1] = "";
    if (pread(fd, marker, MARKER_BYTES, LOG_FILE_KEPT_BYTES) != MARKER_BYTES ||
        strncmp(marker, MARKER_START, strlen(MARKER_START)) != 0)
        return 0;
    return strtoull(marker + strlen(MARKER_START), NULL, 10);
}

/* Returns false if the file could not be shortened. */
static bool drop_middle(int fd, off_t size)
{
    char buffer[COPY_BYTES];
    off_t from = size - LOG_FILE_KEPT_BYTES, to = LOG_FILE_KEPT_BYTES + MARKER_BYTES;
    uint64_t before = read_dropped(fd);
    uint64_t dropped = before + (uint64_t)(from - (before ? to : LOG_FILE_KEPT_BYTES));
    snprintf(buffer, sizeof(buffer), MARKER_START "%20llu]\n", (unsigned long long)dropped);
    fcntl(fd, F_SETFL, 0); /* pwrite ignores its offset under O_APPEND. */
    bool marked = pwrite(fd, buffer, MARKER_BYTES, LOG_FILE_KEPT_BYTES) == MARKER_BYTES;
    for (ssize_t n; marked && (n = pread(fd, buffer, sizeof(buffer), from)) > 0; from += n, to += n)
        if (pwrite(fd, buffer, (size_t)n, to) != n)
            break;
    fcntl(fd, F_SETFL, O_APPEND);
    return marked && ftruncate(fd, to) == 0;
}

void log_file_append(int fd, const void *bytes, size_t length)
{
    flock(fd, LOCK_EX);
    off_t size = lseek(fd, 0, SEEK_END);
    if (size + (off_t)length <= LOG_FILE_MAX_BYTES || drop_middle(fd, size)) {
        ssize_t written = write(fd, bytes, length);
        (void)written; /* A full disk must not stop the program that wrote this output. */
    }
    flock(fd, LOCK_UN);
}

bool log_file_read_new(int fd, uint64_t *position, struct text *out)
{
    char buffer[COPY_BYTES];
    flock(fd, LOCK_SH);
    uint64_t dropped = read_dropped(fd), shift = dropped ? dropped - MARKER_BYTES : 0;
    bool is_complete = !dropped || *position >= LOG_FILE_KEPT_BYTES + dropped;
    if (!is_complete)
        *position = LOG_FILE_KEPT_BYTES + dropped;
    for (ssize_t n; (n = pread(fd, buffer, sizeof(buffer), (off_t)(*position - shift))) > 0;) {
        text_append_bytes(out, buffer, (size_t)n);
        *position += (uint64_t)n;
    }
    flock(fd, LOCK_UN);
    return is_complete;
}

bool log_file_describe_loss(int fd, const char *name, struct text *warning)
{
    uint64_t dropped = read_dropped(fd);
    if (dropped > 0)
        text_append(warning,
                    "%s exceeded the limit of %d MiB for a log: its beginning and end were kept, "
                    "and %llu MiB in between were dropped",
                    name, LOG_FILE_MAX_BYTES >> 20, (unsigned long long)(dropped >> 20));
    return dropped > 0;
}
