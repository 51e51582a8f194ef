#include "chaos/cluster/process/log_tail.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/plain.h"

void process_append_open_log_tail(int fd, struct text *message)
{
    char buffer[4096];
    struct stat file;
    if (fstat(fd, &file) < 0)
        return;
    off_t from = file.st_size - (off_t)sizeof(buffer);
    ssize_t n = pread(fd, buffer, sizeof(buffer), from > 0 ? from : 0);
    while (n > 0 && strchr("\r\n ", buffer[n - 1]))
        n--;
    if (n <= 0)
        return;
    const char *last = memrchr(buffer, '\n', (size_t)n);
    const char *line = last ? last + 1 : buffer;
    text_append(message, ": ");
    plain_append(message, line, (size_t)(buffer + n - line), PLAIN_LINE);
}

void process_append_log_tail(const char *path, struct text *message)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    process_append_open_log_tail(fd, message);
    close(fd);
}
