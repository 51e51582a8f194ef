#include "proxy/base/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/safe_path.h"

/* Reads until the end of the file, or until there are more than `limit` bytes. Returns 0 or
 * -errno. */
[[nodiscard]]
static int read_all(int fd, size_t limit, struct text *content)
{
    char buffer[65536];
    ssize_t got;
    do {
        got = read(fd, buffer, sizeof(buffer));
        if (got > 0)
            text_append_bytes(content, buffer, (size_t)got);
    } while ((got > 0 && content->length <= limit) || (got < 0 && errno == EINTR));
    return got < 0 ? -errno : 0;
}

/* Detects UTF-16 by its byte-order mark, or by a zero byte in the first character. */
static bool is_utf16(const char *bytes, size_t length)
{
    if (length >= 4 && !bytes[2] && !bytes[3]) /* This suggests a small binary number. */
        return false;
    return length >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0 ||
                           !bytes[0] != !bytes[1]);
}

size_t text_mark_length(const char *bytes, size_t length)
{
    return length >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* Validates the content and removes a byte-order mark. `code` is the result of reading it. */
[[nodiscard]]
static int finish(int code, const char *path, size_t limit, struct text *content,
                  struct error *error)
{
    if (code)
        error_set_at(error, code, path, "%s", strerror(-code));
    else if (content->length > limit)
        code = error_set_at(error, -E2BIG, path, "the file is larger than the limit of %zu bytes",
                            limit);
    else if (is_utf16(text_get(content), content->length))
        code = error_set_at(error, -EINVAL, path, "the file is UTF-16 text: save it as UTF-8");
    if (code) {
        text_free(content);
        return code;
    }
    size_t mark = text_mark_length(text_get(content), content->length);
    if (mark) {
        content->length -= mark;
        memmove(content->data, content->data + mark, content->length + 1);
    }
    return 0;
}

int text_file_read(const char *path, size_t limit, struct text *content, struct error *error)
{
    bool standard_input = strcmp(path, "-") == 0;
    int fd = standard_input ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    int code = fd < 0 ? -errno : read_all(fd, limit, content);
    if (fd >= 0 && !standard_input)
        close(fd);
    return finish(code, path, limit, content, error);
}

int text_file_read_beneath(int directory, const char *shown, const char *name, size_t limit,
                           struct text *content, struct error *error)
{
    char path[ERROR_PLACE_MAX];
    int fd = safe_path_open_beneath(directory, shown, name, error);
    if (fd < 0)
        return fd;
    int code = read_all(fd, limit, content);
    close(fd);
    snprintf(path, sizeof(path), "%s/%s", shown, name);
    return finish(code, path, limit, content, error);
}

void text_file_name(struct error *error, const char *path)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%s", error->place);
    snprintf(error->place, sizeof(error->place), "%s%s%s", path, place[0] ? ": " : "", place);
}
