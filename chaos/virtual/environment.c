#include "chaos/virtual/environment.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/virtual/layout.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel_file.h"

/* ---- variables ------------------------------------------------------------------------------- */

static const char *const fixed_variables[][2] = {
    {"PATH", GUEST_BIN ":" GUEST_PATH ":" GUEST_SYSTEM_PATH},
    {"HOME", GUEST_HOME},
    {"TMPDIR", GUEST_TMP},
    {"USER", "root"},
    {"LANG", "C.UTF-8"},
    {"TZ", "UTC0"},
    {"SEVER_BUSY_POLL", "0"},
};

static bool is_named(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

int guest_append_environment(const char *const *names, size_t count, struct text *out,
                             struct error *error)
{
    for (size_t i = 0; i < sizeof(fixed_variables) / sizeof(fixed_variables[0]); i++)
        if (!is_named(names, count, fixed_variables[i][0]))
            text_append(out, "%s=%s%c", fixed_variables[i][0], fixed_variables[i][1], '\0');
    for (size_t i = 0; i < count; i++) {
        if (strchr(names[i], '='))
            return error_set_at(error, -EINVAL, "--env",
                                "give only the variable's name, and set its value in the "
                                "environment, so that the value is not recorded");
        const char *value = getenv(names[i]);
        if (!value)
            return error_set_at(error, -ENOENT, "--env", "the variable %s is not set", names[i]);
        if (!is_named(names, i, names[i]))
            text_append(out, "%s=%s%c", names[i], value, '\0');
    }
    return 0;
}

static bool is_fixed_as(const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof(fixed_variables) / sizeof(fixed_variables[0]); i++)
        if (strcmp(fixed_variables[i][0], name) == 0)
            return strcmp(fixed_variables[i][1], value) == 0;
    return false;
}

void guest_list_dropped_variables(const char *const *names, size_t count, struct text *out)
{
    /* These reach the guest in another way, or only describe a terminal or a CI job. */
    static const char unimportant[] = "@(PATH|SEVER_*|_|PWD|OLDPWD|SHLVL|SHELL|*TERM|LS_COLORS|"
                                      "SSH_*|GITHUB_*|RUNNER_*|CI_*)";
    for (char **variable = environ; *variable; variable++) {
        char *name = memory_must(strndup(*variable, strcspn(*variable, "=")));
        if (!is_named(names, count, name) && !is_fixed_as(name, getenv(name) ?: "") &&
            fnmatch(unimportant, name, FNM_EXTMATCH) != 0)
            text_append(out, "%s%s", out->length ? ", " : "", name);
        free(name);
    }
}

/* ---- programs -------------------------------------------------------------------------------- */

/* This entry among the programs is a link to the configuration of PATH's first virtualenv. */
#define VIRTUALENV_LINK ".virtualenv"

struct search_path {
    char **directories; /* Each is a real path, and occurs once. */
    size_t count;
};

static struct search_path split_path(const char *list)
{
    struct search_path path = {0};
    for (size_t length; *list; list += length + (list[length] == ':')) {
        length = strcspn(list, ":");
        char *entry = memory_must(strndup(list, length)), *real = realpath(entry, NULL);
        if (real && !is_named((const char *const *)path.directories, path.count, real))
            ARRAY_APPEND(path.directories, path.count, real);
        else
            free(real);
        free(entry);
    }
    return path;
}

static void free_path(struct search_path *path)
{
    for (size_t i = 0; i < path->count; i++)
        free(path->directories[i]);
    free(path->directories);
}

static bool has_file(const char *directory, const char *name, int mode)
{
    char file[PATH_MAX];
    struct stat status;
    snprintf(file, sizeof(file), "%s/%s", directory, name);
    return access(file, mode) == 0 && stat(file, &status) == 0 && S_ISREG(status.st_mode);
}

/* Returns whether a search for the program gets as far as this directory. */
static bool reaches(const struct search_path *path, const char *directory, const char *name)
{
    for (size_t i = 0; i < path->count; i++) {
        if (strcmp(path->directories[i], directory) == 0)
            return true;
        if (has_file(path->directories[i], name, X_OK))
            break;
    }
    return false;
}

static void append_word(const struct guest_view *view, const char *path, struct text *script)
{
    char *name = view_to_guest(view, path);
    text_append(script, " '");
    for (const char *at = name; *at; at++)
        text_append_bytes(script, *at == '\'' ? "'\\''" : at, *at == '\'' ? 4 : 1);
    text_append(script, "'");
    free(name);
}

/* Scripts and the Python of a virtualenv find their files through the name by which they were
 * started, so they need a wrapper instead of a link. Appends nothing for other programs. */
static void append_wrapper(const struct guest_view *view, const char *directory, const char *file,
                           struct text *script)
{
    char line[256];
    bool is_script = strncmp(kernel_file_read(file, line, sizeof(line)), "#!", 2) == 0;
    bool is_in_virtualenv = has_file(directory, "../pyvenv.cfg", R_OK);
    if (!is_script && !is_in_virtualenv)
        return;
    text_append(script, "#!/bin/sh\n");
    /* A version manager's shim may look for the system's version, and must not find itself. */
    if (strcmp(strrchr(directory, '/'), "/shims") == 0)
        text_append(script, "PATH=" GUEST_BIN ":" GUEST_SYSTEM_PATH ":$PATH\n");
    text_append(script, "exec");
    /* The first line of a virtualenv's script has the host's name for the interpreter. */
    line[strcspn(line, "\n")] = '\0';
    if (is_script && is_in_virtualenv && access(line + 2, X_OK) == 0)
        append_word(view, line + 2, script);
    append_word(view, file, script);
    text_append(script, " \"$@\"\n");
}

[[nodiscard]]
static int write_script(int directory_fd, const char *name, const char *script)
{
    int fd = openat(directory_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);
    if (fd < 0)
        return -errno;
    int code = dprintf(fd, "%s", script) < 0 || fchmod(fd, 0755) < 0 ? -errno : 0;
    close(fd);
    return code;
}

[[nodiscard]]
static int link_program(const struct guest_view *view, const char *directory, const char *name,
                        int directory_fd)
{
    char file[PATH_MAX];
    struct text script = {0};
    snprintf(file, sizeof(file), "%s/%s", directory, name);
    append_wrapper(view, directory, file, &script);
    char *target = view_to_guest(view, file);
    int code = script.length ? write_script(directory_fd, name, text_get(&script))
               : symlinkat(target, directory_fd, name) < 0 ? -errno
                                                           : 0;
    free(target);
    text_free(&script);
    return code;
}

[[nodiscard]]
static int link_virtualenv(const struct guest_view *view, const char *directory, int directory_fd)
{
    if (!has_file(directory, "../pyvenv.cfg", R_OK))
        return 0;
    char file[PATH_MAX], *name = view_to_guest(view, directory);
    snprintf(file, sizeof(file), "%s/../pyvenv.cfg", name);
    free(name);
    return symlinkat(file, directory_fd, VIRTUALENV_LINK) < 0 && errno != EEXIST ? -errno : 0;
}

void guest_hide_virtualenv_path(void)
{
    static const char path[] = GUEST_PATH "/" VIRTUALENV_LINK;
    char text[4 * PATH_MAX];
    char *line = strstr(kernel_file_read(path, text, sizeof(text)), "\ncommand = ");
    if (!line)
        return;
    const char *rest = strchrnul(line + 1, '\n');
    memmove(line, rest, strlen(rest) + 1);
    if (truncate(path, 0) == 0)
        (void)kernel_file_write(path, text);
}

int guest_link_programs(const struct guest_view *view, const char *path, int directory_fd,
                        struct error *error)
{
    struct search_path user = split_path(path), standard = split_path(GUEST_SYSTEM_PATH);
    int code = 0;
    for (size_t i = 0; i < user.count && code == 0; i++) {
        const char *directory = user.directories[i];
        code = link_virtualenv(view, directory, directory_fd);
        DIR *listing = opendir(directory);
        for (const struct dirent *entry; listing && code == 0 && (entry = readdir(listing));)
            if (!reaches(&standard, directory, entry->d_name) &&
                reaches(&user, directory, entry->d_name) &&
                has_file(directory, entry->d_name, X_OK))
                code = link_program(view, directory, entry->d_name, directory_fd);
        if (listing)
            closedir(listing);
    }
    free_path(&user);
    free_path(&standard);
    return code < 0 ? error_set(error, code, "can't link the programs of PATH for the guest: %s",
                                strerror(-code))
                    : 0;
}
