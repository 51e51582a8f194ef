#include "chaos/process/log_tail.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/plain.h"

enum { TAIL_BYTES = 4096 };

static ssize_t read_tail(int fd, char buffer[TAIL_BYTES])
{
    struct stat file;
    if (fstat(fd, &file) < 0)
        return -1;
    return pread(fd, buffer, TAIL_BYTES, file.st_size > TAIL_BYTES ? file.st_size - TAIL_BYTES : 0);
}

void process_append_open_log_tail(int fd, struct text *message)
{
    char buffer[TAIL_BYTES];
    ssize_t n = read_tail(fd, buffer);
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

bool process_log_tail_has(const char *path, const char *phrase)
{
    char buffer[TAIL_BYTES + 1] = "";
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool found = read_tail(fd, buffer) > 0 && strcasestr(buffer, phrase);
    close(fd);
    return found;
}
