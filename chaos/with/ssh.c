#include "chaos/with/ssh.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/text_file.h"

enum { FILE_BYTES_MAX = 1 << 20, DEPTH_MAX = 4 };

static void add_matches(struct with_ssh_files *files, const char *directory, const char *pattern,
                        int depth);

static bool is_protected_by_root(const char *path)
{
    struct stat file;
    return stat(path, &file) == 0 && S_ISREG(file.st_mode) && file.st_uid == 0 &&
           !(file.st_mode & (S_IWGRP | S_IWOTH)) && access(path, R_OK) == 0;
}

static void add_includes(struct with_ssh_files *files, const char *directory, const char *path,
                         int depth)
{
    static const char separators[] = " \t\r=\"";
    struct text content = {0};
    (void)text_file_read(path, FILE_BYTES_MAX, &content, &(struct error){0});
    for (char *lines = content.data; lines;) {
        char *rest = strsep(&lines, "\n");
        rest += strspn(rest, separators);
        bool includes = strcasecmp(strsep(&rest, separators), "Include") == 0;
        for (const char *word; includes && (word = strsep(&rest, separators));)
            if (word[0])
                add_matches(files, directory, word, depth + 1);
    }
    text_free(&content);
}

/* A relative pattern starts at `directory`. */
static void add_matches(struct with_ssh_files *files, const char *directory, const char *pattern,
                        int depth)
{
    char whole[PATH_MAX];
    glob_t found;
    snprintf(whole, sizeof(whole), "%s%s", strchr("/~", pattern[0]) ? "" : directory, pattern);
    if (depth > DEPTH_MAX || glob(whole, GLOB_TILDE, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (is_protected_by_root(found.gl_pathv[i]))
            ARRAY_APPEND(files->paths, files->count, memory_copy_text(found.gl_pathv[i]));
        add_includes(files, directory, found.gl_pathv[i], depth);
    }
    globfree(&found);
}

struct with_ssh_files with_ssh_find_files(void)
{
    struct with_ssh_files files = {0};
    if (geteuid() != 0) {
        add_includes(&files, "/etc/ssh/", "/etc/ssh/ssh_config", 0);
        add_matches(&files, "~/.ssh/", "config", 0);
    }
    return files;
}

[[nodiscard]]
static int cover(const char *path)
{
    char copy[] = "/tmp/sever-ssh-XXXXXX";
    struct text content = {0};
    int fd = mkstemp(copy);
    if (fd < 0)
        return -errno;
    int code = text_file_read(path, FILE_BYTES_MAX, &content, &(struct error){0});
    if (code == 0 && (dprintf(fd, "%s", text_get(&content)) < 0 || fchmod(fd, S_IRUSR) < 0 ||
                      mount(copy, path, NULL, MS_BIND, NULL) < 0))
        code = -errno;
    unlink(copy);
    close(fd);
    text_free(&content);
    return code;
}

void with_ssh_cover_files(struct with_ssh_files *files)
{
    bool are_hidden = files->count && !is_protected_by_root(files->paths[0]);
    int code = are_hidden && unshare(CLONE_NEWNS) < 0 ? -errno : 0;
    for (size_t i = 0; i < files->count; i++) {
        struct stat file;
        /* A file can be listed twice. Its copy is recognizable, because it has been unlinked. */
        if (are_hidden && code == 0 && stat(files->paths[i], &file) == 0 && file.st_nlink)
            code = cover(files->paths[i]);
        free(files->paths[i]);
    }
    free(files->paths);
    if (code < 0)
        terminal_print_line(stderr,
                            "sever: warning: ssh may refuse its configuration files, because they "
                            "can't be copied into the lab (%s). Give it another file with -F.",
                            strerror(-code));
}
