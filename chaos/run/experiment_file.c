#include "chaos/run/experiment_file.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/text.h"

enum { LIST_BYTES_MAX = 300 };

static int is_yaml(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return entry->d_name[0] != '.' && dot &&
           (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0);
}

[[nodiscard]]
static int refuse_directory(const char *path, struct error *error)
{
    struct dirent **entries = NULL;
    struct text list = {0};
    int count = scandir(path, &entries, is_yaml, alphasort), listed = 0;
    if (count < 0)
        return error_set_at(error, -errno, path, "%s", strerror(errno));
    for (; listed < count && list.length < LIST_BYTES_MAX; listed++)
        text_append(&list, "%s%s", listed ? ", " : "", entries[listed]->d_name);
    if (listed < count)
        text_append(&list, " and %d more", count - listed);
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
    error_set_at(error, -ENOENT, path, "this directory has no experiment.yaml: %s%s",
                 count ? "name one of its files: " : "run 'sever init' to write an experiment",
                 text_get(&list));
    text_free(&list);
    return -ENOENT;
}

int run_find_experiment(const char *path, char **file, struct error *error)
{
    static const char *const names[] = {"experiment.yaml", "experiment.yml"};
    struct stat status;
    if (strcmp(path, "-") == 0 || stat(path, &status) != 0 || !S_ISDIR(status.st_mode)) {
        *file = memory_copy_text(path);
        return 0;
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct text found = {0};
        text_append(&found, "%s%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/", names[i]);
        if (access(text_get(&found), F_OK) == 0) {
            *file = found.data;
            return 0;
        }
        text_free(&found);
    }
    return refuse_directory(path, error);
}
