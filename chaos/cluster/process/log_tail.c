#include "chaos/cluster/process/log_tail.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/plain.h"

void process_append_log_tail(const char *path, struct text *message)
{
    char buffer[4096];
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    FILE *file = memory_must(fdopen(fd, "r"));
    if (fseek(file, 0, SEEK_END) == 0) {
        long size = ftell(file);
        long from = size > (long)sizeof(buffer) ? size - (long)sizeof(buffer) : 0;
        fseek(file, from, SEEK_SET);
        size_t n = fread(buffer, 1, sizeof(buffer), file);
        while (n > 0 && strchr("\r\n ", buffer[n - 1]))
            n--;
        const char *last = memrchr(buffer, '\n', n);
        const char *line = last ? last + 1 : buffer;
        if (n > 0) {
            text_append(message, ": ");
            plain_append(message, line, n - (size_t)(line - buffer), PLAIN_LINE);
        }
    }
    fclose(file);
}
