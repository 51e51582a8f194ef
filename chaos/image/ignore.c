/* Writes the ignore file that keeps Sever's results out of a build. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/internal.h"
#include "chaos/image/results.h"
#include "proxy/base/text_file.h"

enum { FILE_BYTES_MAX = 16 << 20 };

/* Reads the file with this name and suffix, unless *code says that an earlier one exists. */
static void read_first(const char *directory, const char *name, const char *suffix,
                       struct text *content, int *code, struct error *error)
{
    struct text path = {0};
    text_append(&path, "%s/%s%s", name[0] == '/' ? "" : directory, name, suffix);
    if (*code == -ENOENT)
        *code = text_file_read(path.data, FILE_BYTES_MAX, content, error);
    text_free(&path);
}

/* An engine uses only the first of these files that exists. */
[[nodiscard]]
static int read_rules(const char *context, const char *dockerfile, bool is_podman,
                      struct text *rules, struct error *error)
{
    const char *const owners[] = {dockerfile, ""};
    struct error cause = {0};
    int code = -ENOENT;
    for (size_t i = 0; i < 2; i++) {
        if (is_podman)
            read_first(context, owners[i], ".containerignore", rules, &code, &cause);
        read_first(context, owners[i], ".dockerignore", rules, &code, &cause);
    }
    return code == 0 || code == -ENOENT
               ? 0
               : error_set(error, code, "cannot read %s: %s", cause.place, cause.message);
}

/* The last rule that matches decides, so none of the user's exceptions applies to these. */
static void append_rules(const struct image_results *results, struct text *rules)
{
    for (size_t i = 0; i < results->count; i++) {
        text_append(rules, "\n");
        for (const char *at = results->paths[i]; *at; at++)
            text_append(rules, "%s%c", strchr("\\*?[]!#", *at) ? "\\" : "", *at);
    }
    text_append(rules, "\n");
}

static const char *find_dockerfile(const struct image_source *source, const char *context,
                                   bool is_podman)
{
    const char *first = is_podman ? "Containerfile" : "Dockerfile";
    const char *second = is_podman ? "Dockerfile" : "dockerfile";
    struct text path = {0};
    text_append(&path, "%s/%s", context, first);
    bool exists = access(path.data, F_OK) == 0;
    text_free(&path);
    return source->dockerfile ?: exists ? first : second;
}

[[nodiscard]]
static int write_files(const struct image_source *source, const char *context, bool is_podman,
                       const struct image_results *results, struct image_ignore *ignore,
                       struct error *error)
{
    const char *dockerfile = find_dockerfile(source, context, is_podman);
    struct text rules = {0}, steps = {0};
    int code = -ENOENT;
    read_first(context, dockerfile, "", &steps, &code, &(struct error){0});
    if (code < 0) /* The engine will explain that. */
        return 0;
    ignore->directory = image_cache_temporary();
    ignore->file = image_path_join(ignore->directory.text, "Dockerfile.dockerignore");
    mkdir(ignore->directory.text, 0700);
    code = read_rules(context, dockerfile, is_podman, &rules, error);
    append_rules(results, &rules);
    code = code ?: image_write_file(ignore->file.text, rules.data, rules.length, error);
    if (code == 0 && !is_podman) {
        ignore->dockerfile = image_path_join(ignore->directory.text, "Dockerfile");
        code = image_write_file(ignore->dockerfile.text, text_get(&steps), steps.length, error);
    }
    text_free(&rules);
    text_free(&steps);
    return code;
}

int image_ignore_write(const struct image_source *source, const char *engine,
                       struct image_ignore *ignore, struct error *error)
{
    struct image_results results = {0};
    char *context = image_results_find(source->directory, source->context, &results);
    int code = results.count ? write_files(source, context, strcmp(engine, "podman") == 0, &results,
                                           ignore, error)
                             : 0;
    image_results_free(&results);
    free(context);
    return code;
}

void image_ignore_remove(const struct image_ignore *ignore)
{
    unlink(ignore->dockerfile.text);
    unlink(ignore->file.text);
    rmdir(ignore->directory.text);
}
