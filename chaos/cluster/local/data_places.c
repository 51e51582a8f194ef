#include "chaos/cluster/local/data_places.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/private_view.h"
#include "chaos/process/proc.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/memory.h"
#include "proxy/base/text_file.h"

enum { PROC_FILE_BYTES_MAX = 4 << 20 };

static bool matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* These files belong to the system, a tool or a language's runtime. */
static bool is_disposable(const char *path)
{
    return matches("/@(dev|proc|sys|run|var/run|var/log|var/cache)?(/*)", path) ||
           matches("*/@(.cache|.npm|.gradle|.m2|__pycache__|go/telemetry|go/pkg)?(/*)", path) ||
           matches("*/@(hsperfdata_|go-build|node-compile-cache|.s.PGSQL.|.erlang.cookie)*",
                   path) ||
           matches("*@(.pid|.sock|.socket|.lock|.so| [(]deleted[)])", path);
}

static bool is_text(const char *path)
{
    char head[512];
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return true;
    ssize_t length = read(fd, head, sizeof(head));
    close(fd);
    return length <= 0 || !memchr(head, '\0', (size_t)length);
}

bool data_places_has_log_level(const char *path)
{
    return matches("*.log.@(INFO|WARN|WARNING|ERROR|FATAL|DEBUG)?([.-]*)",
                   strrchr(path, '/') ?: path);
}

/* A write-ahead log may be called a log too, but is binary or has a telling name. */
static bool is_diagnostic_log(const char *path)
{
    const char *name = strrchr(path, '/');
    bool is_named = matches("*@(.log|.out|.err|/log|/logs|/logfile)*([.0-9])", name) &&
                    !matches("*@(wal|raft|journal|commit|data|/000)*", name);
    return (is_named || data_places_has_log_level(path)) && is_text(path);
}

static bool is_temporary_log(const char *path)
{
    const char *const directories[] = {getenv("TMPDIR") ?: "", "/tmp", "/var/tmp"};
    char real[PATH_MAX];
    if (!matches("*[-_./]@(log|logs|trace|stdout|stderr)?([-_.]*)", strrchr(path, '/')))
        return false;
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        if (realpath(directories[i], real) && file_tree_is_within(path, real) &&
            path + strlen(real) == strrchr(path, '/'))
            return is_text(path);
    return false;
}

static bool may_be_data(const char *path)
{
    return path[0] == '/' && !is_disposable(path) && !is_diagnostic_log(path);
}

static void add_parent(struct experiment_words *places, const char *path)
{
    char *copy = memory_copy_text(path);
    experiment_add_unique_word(places, dirname(copy));
    free(copy);
}

static void add_written_file(struct experiment_words places[DATA_EVIDENCE_KINDS], const char *path)
{
    struct stat status;
    if (stat(path, &status) == 0 && S_ISREG(status.st_mode) && may_be_data(path))
        add_parent(&places[is_temporary_log(path) ? DATA_IS_TEMPORARY_LOG : DATA_IS_OPEN], path);
}

/* Root may write anywhere, so the directories of installed software do not count. */
static bool may_hold_data(const char *directory)
{
    bool is_installed = matches("/?(@(usr|etc|bin|sbin|lib|lib64|nix|snap)?(/*))", directory) &&
                        !matches("*/@(var|data)*", directory);
    return !is_installed && may_be_data(directory) && access(directory, W_OK) == 0;
}

static void add_descriptor(void *places, const struct proc_descriptor *descriptor)
{
    if (descriptor->is_writable && descriptor->number > STDERR_FILENO)
        add_written_file(places, descriptor->target);
}

static struct text read_proc_file(pid_t pid, const char *name)
{
    struct text content = {0};
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    (void)text_file_read(path, PROC_FILE_BYTES_MAX, &content, NULL);
    return content;
}

static void add_mappings(pid_t pid, struct experiment_words places[DATA_EVIDENCE_KINDS])
{
    struct text maps = read_proc_file(pid, "maps");
    for (char *rest = maps.data; rest;) {
        const char *line = strsep(&rest, "\n"), *path = strchr(line, '/');
        if (path && strstr(line, " rw-s "))
            add_written_file(places, path);
    }
    text_free(&maps);
}

/* A path that does not exist yet stands for its nearest ancestor that does. An existing file counts
 * only if it is named like data, because most are programs or configurations. */
static void add_named_path(const char *work, const char *value, struct experiment_words *places)
{
    char path[2 * PATH_MAX], real[PATH_MAX];
    struct stat status;
    bool is_absolute = value[0] == '/';
    snprintf(path, sizeof(path), "%s%s%s", is_absolute ? "" : work, is_absolute ? "" : "/", value);
    if (!value[0] || strpbrk(value, ":\n") || !may_be_data(path))
        return;
    if (stat(path, &status) < 0) {
        if (!is_absolute)
            return;
    } else if (!S_ISDIR(status.st_mode)) {
        if (!matches("*.@(db|dat|data|wal|aof|rdb|sqlite|sqlite3|journal)", path))
            return;
        *strrchr(path, '/') = '\0';
    }
    while (path[0] && !realpath(path, real))
        *strrchr(path, '/') = '\0';
    if (path[0] && may_hold_data(real))
        experiment_add_unique_word(places, real);
}

static void add_arguments(pid_t pid, const char *work, struct experiment_words *places)
{
    struct text words = read_proc_file(pid, "cmdline");
    const char *previous = NULL;
    for (size_t at = 0; at < words.length; at += strlen(words.data + at) + 1) {
        const char *word = words.data + at, *equals = strchr(word, '=');
        char option[64] = "";
        if (equals)
            snprintf(option, sizeof(option), "%.*s", (int)(equals - word), word);
        else if (previous && !strchr(previous, '='))
            snprintf(option, sizeof(option), "%s", previous);
        bool has_other_purpose =
            matches("-@(cp|k|pa|*@(classpath|conf|home|lib|plugin|socket|tmp|pid)*)", option);
        if (previous && !has_other_purpose)
            add_named_path(work, equals ? equals + 1 : word, places);
        previous = word;
    }
    text_free(&words);
}

/* The user's own variables, such as XDG_DATA_HOME, say nothing about this server. */
static void add_variables(pid_t pid, const char *work, struct experiment_words *places)
{
    struct text words = read_proc_file(pid, "environ");
    for (size_t at = 0; at < words.length;) {
        char *value = words.data + at;
        at += strlen(value) + 1;
        const char *name = strsep(&value, "=");
        if (value && !getenv(name) && matches("*@(DATA|STOR|STATE|DB|WAL|RAFT)*", name))
            add_named_path(work, value, places);
    }
    text_free(&words);
}

void data_places_of_process(pid_t pid, struct experiment_words places[DATA_EVIDENCE_KINDS])
{
    char link[64], work[PATH_MAX] = "";
    snprintf(link, sizeof(link), "/proc/%d/cwd", (int)pid);
    if (readlink(link, work, sizeof(work) - 1) < 0)
        return;
    proc_each_descriptor(pid, add_descriptor, places);
    add_mappings(pid, places);
    add_arguments(pid, work, &places[DATA_IS_NAMED]);
    add_variables(pid, work, &places[DATA_IS_NAMED]);
    if (may_hold_data(work))
        experiment_add_unique_word(&places[DATA_IS_WORKING_DIRECTORY], work);
}

/* The launcher has probably built the programs and written the configurations. */
static void add_changed_file(void *places, const char *path)
{
    if (access(path, X_OK) < 0 && !matches("*.@(o|class|jar|cfg|conf|ini|toml|yaml|yml)", path))
        add_written_file(places, path);
}

void data_places_list_common(const char *work, struct experiment_words *places)
{
    const char *const directories[] = {work, getenv("HOME") ?: "", getenv("TMPDIR") ?: "", "/tmp",
                                       "/var/tmp"};
    char real[PATH_MAX];
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        if (realpath(directories[i], real))
            experiment_add_unique_word(places, real);
}

void data_places_of_view(struct experiment_words *places)
{
    struct experiment_words found[DATA_EVIDENCE_KINDS] = {0};
    private_view_each_change(add_changed_file, found);
    bool has_data = found[DATA_IS_OPEN].count > 0;
    *places = found[has_data ? DATA_IS_OPEN : DATA_IS_TEMPORARY_LOG];
    experiment_free_words(&found[has_data ? DATA_IS_TEMPORARY_LOG : DATA_IS_OPEN]);
}
