#include "chaos/run/pod/transfer.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

static bool copy(FILE *in, FILE *out, json_int_t size)
{
    char buffer[16384];
    for (size_t length; size > 0; size -= (json_int_t)length) {
        length =
            fread(buffer, 1, size < (json_int_t)sizeof(buffer) ? (size_t)size : sizeof(buffer), in);
        if (length == 0 || fwrite(buffer, 1, length, out) != length)
            return false;
    }
    return true;
}

int transfer_send_message(FILE *out, json_t *message)
{
    bool sent = fputc(TRANSFER_MARK, out) != EOF && json_dumpf(message, out, JSON_COMPACT) == 0;
    json_decref(message);
    return sent && fflush(out) == 0 ? 0 : -EPIPE;
}

[[nodiscard]]
static int send_file(FILE *out, int directory, const char *path, const struct stat *status,
                     struct error *error)
{
    int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_at(error, -errno, path, "%s", strerror(errno));
    FILE *in = memory_must(fdopen(fd, "r"));
    json_t *header = json_pack("{s:s, s:I, s:b}", "path", path, "size", (json_int_t)status->st_size,
                               "executable", (status->st_mode & S_IXUSR) != 0);
    bool sent = header && transfer_send_message(out, header) == 0 && copy(in, out, status->st_size);
    fclose(in);
    return sent ? 0
                : error_set_at(error, -EIO, path, "%s",
                               header ? "the file could not be sent"
                                      : "the name is not valid UTF-8");
}

/* NOLINTNEXTLINE(misc-no-recursion): The length of a path limits the depth. */
int transfer_send_files(FILE *out, int directory, const char *path, struct error *error)
{
    struct stat status;
    struct dirent **entries = NULL;
    int count = 0, code = 0;
    if (fstatat(directory, path, &status, 0) < 0 ||
        (S_ISDIR(status.st_mode) &&
         (count = scandirat(directory, path, &entries, NULL, alphasort)) < 0))
        return error_set_at(error, -errno, path, "%s", strerror(errno));
    for (int i = 0; i < count; i++) {
        struct text below = {0};
        text_append(&below, "%s/%s", path, entries[i]->d_name);
        if (code == 0 && strcmp(entries[i]->d_name, ".") != 0 &&
            strcmp(entries[i]->d_name, "..") != 0)
            code = transfer_send_files(out, directory, text_get(&below), error);
        text_free(&below);
        free(entries[i]);
    }
    free(entries);
    return S_ISREG(status.st_mode) ? send_file(out, directory, path, &status, error) : code;
}

[[nodiscard]]
static int receive_file(FILE *in, int directory, const char *path, json_int_t size, mode_t mode,
                        struct error *error)
{
    if (!experiment_path_is_beneath(path))
        return error_set_at(error, -EPERM, path, "this file is outside the directory of the run");
    for (const char *slash = path; (slash = strchr(slash, '/')); slash++) {
        char *parent = memory_must(strndup(path, (size_t)(slash - path)));
        mkdirat(directory, parent, 0755);
        free(parent);
    }
    int fd = openat(directory, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0)
        return error_set_at(error, -errno, path, "%s", strerror(errno));
    FILE *out = memory_must(fdopen(fd, "w"));
    bool copied = copy(in, out, size), failed = ferror(out);
    if (fclose(out) != 0 || failed)
        return error_set_at(error, -EIO, path, "%s", strerror(errno));
    return copied ? 0 : -EPIPE;
}

int transfer_receive(FILE *in, int directory, json_t **message, struct error *error)
{
    for (int code = 0;;) {
        const char *path;
        json_int_t size;
        int executable;
        if (code < 0 || fgetc(in) != TRANSFER_MARK ||
            !(*message = json_loadf(in, JSON_DISABLE_EOF_CHECK, NULL)))
            return code < 0 && code != -EPIPE
                       ? code
                       : error_set(error, -EPIPE, "the connection has ended");
        if (json_unpack(*message, "{s:s, s:I, s:b}", "path", &path, "size", &size, "executable",
                        &executable) < 0)
            return 0;
        code = receive_file(in, directory, path, size, executable ? 0755 : 0644, error);
        json_decref(*message);
        *message = NULL;
    }
}
