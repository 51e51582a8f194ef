#include "chaos/experiment/image.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/experiment/format.h"
#include "chaos/experiment/reader.h"
#include "proxy/base/address.h"
#include "proxy/base/array.h"

enum { TEXT_MAX = 1024, UNSET_MAX = 1024, FIRST_REAL_TIME_SIGNAL = 34, LAST_SIGNAL = 64 };

const char *const experiment_ulimit_names[EXPERIMENT_ULIMITS] = {
    "cpu",     "fsize", "data",  "stack",      "core",     "rss",  "nproc",  "nofile",
    "memlock", "as",    "locks", "sigpending", "msgqueue", "nice", "rtprio", "rttime"};

/* The browser's C library has no names for the signals of Linux. */
int experiment_parse_signal(const char *text)
{
    static const char *const names[] = {
        "HUP",  "INT",  "QUIT", "ILL",    "TRAP",   "ABRT",  "BUS",  "FPE",  "KILL", "USR1", "SEGV",
        "USR2", "PIPE", "ALRM", "TERM",   "STKFLT", "CHLD",  "CONT", "STOP", "TSTP", "TTIN", "TTOU",
        "URG",  "XCPU", "XFSZ", "VTALRM", "PROF",   "WINCH", "IO",   "PWR",  "SYS"};
    char *end;
    text += strncasecmp(text, "SIG", 3) == 0 ? 3 : 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcasecmp(text, names[i]) == 0)
            return (int)i + 1;
    int base = strncasecmp(text, "RTMIN", 5) == 0 ? FIRST_REAL_TIME_SIGNAL : 0;
    long offset = strtol(base ? text + 5 : text, &end, 10);
    return *end || offset < 0 || offset > LAST_SIGNAL - base ? 0 : base + (int)offset;
}

[[nodiscard]]
static int read_text(const struct reader *reader, const struct document_node *node,
                     const char *what, char **out)
{
    const char *text = NULL;
    int result = node ? reader_line(reader, node, what, TEXT_MAX, &text) : 0;
    if (node && !result)
        *out = memory_copy_text(text);
    return result;
}

[[nodiscard]]
static int read_path(const struct reader *reader, const struct document_node *node,
                     const char *what, char **out)
{
    int result = read_text(reader, node, what, out);
    char *path = *out;
    if (!path)
        return result;
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/';)
        path[--length] = '\0';
    if (path[0] != '/' || strstr(path, "/../") || strcmp(strrchr(path, '/'), "/..") == 0)
        return reader_refuse(
            reader, node, "%s must be absolute and without '..', such as /data, but it is '%.80s'",
            what, path);
    return 0;
}

[[nodiscard]]
static int read_volume(const struct reader *reader, const struct document_node *map,
                       struct experiment_volume *volume)
{
    static const char *const keys[] = {"path", "name", "copy", "content", "tmpfs", "read_only"};
    int result = reader_check_map(reader, map, "a volume", keys, sizeof(keys) / sizeof(keys[0]), 1);
    if (result || (result = read_path(reader, document_get(map, "path"), "path", &volume->path)) ||
        (result = read_text(reader, document_get(map, "name"), "name", &volume->name)) ||
        (result = read_text(reader, document_get(map, "copy"), "copy", &volume->copy)) ||
        (result = reader_flag(reader, document_get(map, "tmpfs"), "tmpfs", &volume->is_tmpfs)))
        return result;
    const struct document_node *content = document_get(map, "content");
    if (content && content->kind != DOCUMENT_SCALAR)
        return reader_refuse(reader, content, "content must be a string");
    volume->content = content ? memory_copy_text(content->text) : NULL;
    if (!!volume->name + !!volume->copy + !!content + volume->is_tmpfs > 1)
        return reader_refuse(reader, map,
                             "a volume may have only one of name, copy, content and tmpfs");
    if (strcmp(volume->path, "/") == 0)
        return reader_refuse(reader, map, "a volume can't replace /: write a path such as /data");
    return reader_flag(reader, document_get(map, "read_only"), "read_only", &volume->is_read_only);
}

[[nodiscard]]
static int read_volumes(const struct reader *reader, const struct document_node *list,
                        struct experiment_image *image)
{
    int result = reader_check_list(reader, list, "volumes", 0, EXPERIMENT_VOLUMES_MAX);
    image->volumes = memory_allocate_zeroed(list->count + 1, sizeof(image->volumes[0]));
    for (size_t i = 0; !result && i < list->count; i++) {
        result = read_volume(reader, list->items[i], &image->volumes[image->volume_count++]);
        for (size_t k = 0; !result && k < i; k++)
            if (strcmp(image->volumes[k].path, image->volumes[i].path) == 0)
                result = reader_refuse(reader, list->items[i], "two volumes have the path %.200s",
                                       image->volumes[i].path);
    }
    return result;
}

[[nodiscard]]
static int read_groups(const struct reader *reader, const struct document_node *list,
                       struct experiment_image *image)
{
    struct experiment_words *groups = &image->groups;
    int result = reader_check_list(reader, list, "groups", 0, EXPERIMENT_IMAGE_GROUPS_MAX);
    groups->items = memory_allocate_zeroed(list->count + 1, sizeof(groups->items[0]));
    for (size_t i = 0; !result && i < list->count; i++)
        result = read_text(reader, list->items[i], "a group", &groups->items[groups->count++]);
    return result;
}

[[nodiscard]]
static int read_unset(const struct reader *reader, const struct document_node *list,
                      struct experiment_image *image)
{
    int result = reader_check_list(reader, list, "unset", 0, UNSET_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        struct text word = {0};
        const char *name = "";
        result = reader_line(reader, list->items[i], "a variable", TEXT_MAX, &name);
        text_append(&word, "%s=", result ? "" : name);
        ARRAY_APPEND(image->unset.items, image->unset.count, word.data);
    }
    return result;
}

[[nodiscard]]
static int read_hosts(const struct reader *reader, const struct document_node *map,
                      struct experiment_image *image)
{
    if (map->kind != DOCUMENT_MAP)
        return reader_refuse(reader, map, "hosts must be a map such as {db: 10.77.0.20}");
    for (size_t i = 0; i < map->count; i += 2) {
        const char *name = map->items[i]->text, *address = map->items[i + 1]->text ?: "";
        if (!*name || strpbrk(name, " #\t\n") || strchr(address, ':') ||
            address_parse_host(address, &(struct address){0}, NULL) < 0)
            return reader_refuse(reader, map->items[i],
                                 "write a host name and an IPv4 address, as in {db: 10.77.0.20}");
        text_append(&image->hosts, "%s\t%s\n", address, name);
    }
    return 0;
}

[[nodiscard]]
static int read_ulimit(const struct reader *reader, const struct document_node *node,
                       const char *name, struct experiment_ulimit *limit)
{
    static const char *const keys[] = {"soft", "hard"};
    bool is_map = node->kind == DOCUMENT_MAP;
    int64_t values[2] = {0};
    int result = is_map ? reader_check_map(reader, node, name, keys, 2, 2) : 0;
    for (size_t i = 0; !result && i < 2; i++)
        result = reader_integer(reader, is_map ? document_get(node, keys[i]) : node, name, -1,
                                INT64_MAX, &values[i]);
    *limit = (struct experiment_ulimit){true, (uint64_t)values[0], (uint64_t)values[1]};
    if (!result && limit->soft > limit->hard)
        return reader_refuse(reader, node, "the soft limit of %s must not exceed its hard limit",
                             name);
    return result;
}

[[nodiscard]]
static int read_ulimits(const struct reader *reader, const struct document_node *map,
                        struct experiment_image *image)
{
    const char *const *names = experiment_ulimit_names;
    int result = reader_check_map(reader, map, "ulimits", names, EXPERIMENT_ULIMITS, 0);
    for (size_t i = 0; !result && i < EXPERIMENT_ULIMITS; i++) {
        const struct document_node *node = document_get(map, names[i]);
        result = node ? read_ulimit(reader, node, names[i], &image->ulimits[i]) : 0;
    }
    return result;
}

static bool is_empty(const struct document_node *node)
{
    return !node || (node->kind == DOCUMENT_SCALAR && (node->empty || !node->text[0]));
}

[[nodiscard]]
static int read_entrypoint(const struct reader *reader, const struct document_node *node,
                           struct experiment_image *image)
{
    image->has_entrypoint = true;
    if (is_empty(node) || (node->kind == DOCUMENT_LIST &&
                           (node->count == 0 || (node->count == 1 && is_empty(node->items[0])))))
        return 0;
    return experiment_read_command(reader, node, "entrypoint", experiment_check_argument,
                                   &image->entrypoint);
}

[[nodiscard]]
static int read_pull(const struct reader *reader, const struct document_node *node,
                     struct experiment_image *image)
{
    static const char *const policies[] = {"missing", "always", "never"};
    const char *text;
    unsigned policy = 0;
    int result = reader_line(reader, node, "pull", 60, &text);
    if (!result)
        result = reader_one_of(reader, node, "pull policy", policies, 3, &policy);
    image->pull = (enum experiment_pull)policy;
    return result;
}

[[nodiscard]]
static int read_stop_signal(const struct reader *reader, const struct document_node *node,
                            struct experiment_image *image)
{
    const char *text;
    int result = reader_line(reader, node, "stop_signal", 60, &text);
    if (!result && !(image->stop_signal = experiment_parse_signal(text)))
        return reader_refuse(reader, node, "unknown signal '%s': write one such as SIGINT", text);
    return result;
}

[[nodiscard]]
static int read_build_arguments(const struct reader *reader, const struct document_node *map,
                                struct experiment_words *words)
{
    if (map->kind != DOCUMENT_MAP)
        return reader_refuse(reader, map, "args must be a map such as {VERSION: 2}");
    for (size_t i = 0; i < map->count; i += 2) {
        struct text word = {0};
        if (map->items[i + 1]->kind != DOCUMENT_SCALAR)
            return reader_refuse(reader, map->items[i + 1], "a build argument must be a string");
        text_append(&word, "%s=%s", map->items[i]->text, map->items[i + 1]->text);
        ARRAY_APPEND(words->items, words->count, word.data);
    }
    return 0;
}

[[nodiscard]]
static int read_build(const struct reader *reader, const struct document_node *node,
                      struct experiment_image *image)
{
    static const char *const keys[] = {"context", "dockerfile", "target", "args"};
    struct experiment_build *build = &image->build;
    char **texts[] = {&build->context, &build->dockerfile, &build->target};
    if (node->kind != DOCUMENT_MAP)
        return read_text(reader, node, "build", &build->context);
    int result =
        reader_check_map(reader, node, "the build", keys, sizeof(keys) / sizeof(keys[0]), 1);
    for (size_t i = 0; !result && i < sizeof(texts) / sizeof(texts[0]); i++)
        result = read_text(reader, document_get(node, keys[i]), keys[i], texts[i]);
    const struct document_node *arguments = document_get(node, "args");
    return result || !arguments ? result
                                : read_build_arguments(reader, arguments, &build->arguments);
}

[[nodiscard]]
static int read_map(const struct reader *reader, const struct document_node *map,
                    struct experiment_image *image)
{
    static const char *const keys[] = {"name",    "pull",      "entrypoint",  "user",
                                       "groups",  "directory", "stop_signal", "read_only",
                                       "volumes", "unset",     "hosts",       "build",
                                       "init",    "ulimits",   "tty",         "stdin_open"};
    static const struct {
        const char *key;
        int (*read)(const struct reader *reader, const struct document_node *node,
                    struct experiment_image *image);
    } parts[] = {{"pull", read_pull},
                 {"build", read_build},
                 {"entrypoint", read_entrypoint},
                 {"groups", read_groups},
                 {"unset", read_unset},
                 {"hosts", read_hosts},
                 {"ulimits", read_ulimits},
                 {"stop_signal", read_stop_signal},
                 {"volumes", read_volumes}};
    int result = reader_check_map(reader, map, "the image", keys, sizeof(keys) / sizeof(keys[0]),
                                  !document_get(map, "build"));
    for (size_t i = 0; !result && i < sizeof(parts) / sizeof(parts[0]); i++) {
        const struct document_node *part = document_get(map, parts[i].key);
        result = part ? parts[i].read(reader, part, image) : 0;
    }
    if (result || (result = read_text(reader, document_get(map, "name"), "name", &image->name)) ||
        (result = read_text(reader, document_get(map, "user"), "user", &image->user)) ||
        (result =
             read_path(reader, document_get(map, "directory"), "directory", &image->directory)))
        return result;
    image->name = image->name ?: memory_copy_text(image->build.context);
    return reader_flag(reader, document_get(map, "tty"), "tty", &image->has_terminal)
               ?: reader_flag(reader, document_get(map, "stdin_open"), "stdin_open",
                              &image->has_open_input)
               ?: reader_flag(reader, document_get(map, "init"), "init", &image->has_init)
               ?: reader_flag(reader, document_get(map, "read_only"), "read_only",
                              &image->is_read_only);
}

int experiment_read_image(const struct reader *reader, const struct document_node *node,
                          struct experiment_image **out)
{
    if (is_empty(node))
        return 0;
    if (!cluster_type_of(reader->experiment->cluster.network)->creates_namespaces)
        return reader_refuse(reader, node, "an image runs only in a lab: write 'network: lab'");
    *out = memory_allocate_zeroed(1, sizeof(**out));
    return node->kind == DOCUMENT_MAP ? read_map(reader, node, *out)
                                      : read_text(reader, node, "image", &(*out)->name);
}

void experiment_free_image(struct experiment_image *image)
{
    if (!image)
        return;
    for (size_t i = 0; i < image->volume_count; i++) {
        free(image->volumes[i].path);
        free(image->volumes[i].name);
        free(image->volumes[i].copy);
        free(image->volumes[i].content);
    }
    experiment_free_words(&image->entrypoint);
    experiment_free_words(&image->groups);
    experiment_free_words(&image->unset);
    text_free(&image->hosts);
    experiment_free_words(&image->build.arguments);
    free(image->build.context);
    free(image->build.dockerfile);
    free(image->build.target);
    free(image->recorded_digest);
    free(image->volumes);
    free(image->name);
    free(image->user);
    free(image->directory);
    free(image);
}

bool experiment_names_image(const struct document_node *cluster)
{
    const struct document_node *overrides = document_get(cluster, "overrides");
    for (size_t i = 1; overrides && overrides->kind == DOCUMENT_MAP && i < overrides->count; i += 2)
        if (overrides->items[i]->kind == DOCUMENT_MAP &&
            !is_empty(document_get(overrides->items[i], "image")))
            return true;
    return !is_empty(document_get(cluster, "image"));
}

const struct experiment_image *experiment_image_of(const struct experiment_cluster *cluster,
                                                   size_t node)
{
    return cluster->launches ? cluster->launches[node].image : NULL;
}

bool experiment_has_images(const struct experiment_cluster *cluster)
{
    for (size_t i = 0; i < experiment_launch_count(cluster); i++)
        if (experiment_image_of(cluster, i))
            return true;
    return false;
}

/* The map may name nodes that have since been removed. */
int experiment_read_digests(const struct reader *reader, const struct document_node *map)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    int result = 0;
    if (map->kind != DOCUMENT_MAP)
        return reader_refuse(reader, map, "digests must map nodes to the digests of their images");
    for (size_t i = 0; !result && i < experiment_launch_count(cluster); i++)
        if (experiment_image_of(cluster, i))
            result = read_text(reader, document_get(map, cluster->nodes[i]), "a digest",
                               &cluster->launches[i].image->recorded_digest);
    return result;
}

void experiment_write_digests(const struct experiment_cluster *cluster, struct text *out)
{
    size_t start = out->length;
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        const struct experiment_image *image = experiment_image_of(cluster, i);
        if (!image || (!image->digest[0] && !image->recorded_digest))
            continue;
        text_append(out, "%s  %s: ", out->length == start ? "digests:\n" : "", cluster->nodes[i]);
        step_append_quoted(out, image->digest[0] ? image->digest : image->recorded_digest);
        text_append(out, "\n");
    }
}
