/* Reads a directory of Cobra's logs for `sever check`. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cli/check_finding.h"
#include "proxy/base/text_file.h"

static int is_log(const struct dirent *entry)
{
    return fnmatch("T*.log", entry->d_name, 0) == 0;
}

[[nodiscard]]
static int read_log(int directory_fd, const char *directory, const char *name, uint32_t session,
                    size_t *bytes_left, struct txn_history *history, struct error *error)
{
    struct text path = {0}, content = {0};
    text_append(&path, "%s%s%s", directory, directory[strlen(directory) - 1] == '/' ? "" : "/",
                name);
    int code = text_file_read_beneath(directory_fd, directory, name, *bytes_left, &content, error);
    if (code == 0) {
        *bytes_left -= content.length;
        code = txn_parse_cobra(text_get(&content), content.length, text_get(&path), session,
                               history, error);
    }
    text_free(&content);
    text_free(&path);
    return code;
}

int cli_check_read_cobra(int directory_fd, const char *directory, struct history_file *file,
                         struct error *error)
{
    struct txn_history history = {0};
    struct dirent **entries;
    size_t bytes_left = CHECK_HISTORY_MAX;
    int code = 0, count = scandirat(directory_fd, ".", &entries, is_log, versionsort);
    if (count < 0)
        return error_set_at(error, -errno, directory, "%s", strerror(errno));
    for (int i = 0; i < count; i++) {
        if (code == 0)
            code = read_log(directory_fd, directory, entries[i]->d_name, (uint32_t)i, &bytes_left,
                            &history, error);
        free(entries[i]);
    }
    free(entries);
    if (code == 0 && history.count == 0)
        code = error_set_at(error, -EINVAL, directory, "%s",
                            count ? "the logs contain no operations"
                                  : "this directory has no history.jsonl, history.edn or "
                                    "history.txt, and none of Cobra's logs (T*.log)");
    history_file_adopt(file, &history);
    file->defines_initial = true;
    return code;
}
