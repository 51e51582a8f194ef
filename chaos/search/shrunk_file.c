#include "chaos/search/shrunk_file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/experiment/limits.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/text_file.h"

#define LABEL "# Sever does not overwrite this file once you have edited it. Checksum: "

void shrunk_file_append_checksum(struct text *content)
{
    text_append(content, LABEL "%08" PRIx32 "\n", crc32c(0, text_get(content), content->length));
}

static bool is_unedited(int directory_fd, const char *name)
{
    const size_t line = strlen(LABEL "01234567\n");
    struct text content = {0}, expected = {0};
    struct error ignored = {0};
    (void)text_file_read_beneath(directory_fd, ".", name, EXPERIMENT_TEXT_MAX, &content, &ignored);
    if (content.length > line)
        text_append_bytes(&expected, content.data, content.length - line);
    shrunk_file_append_checksum(&expected);
    bool same = content.length == expected.length &&
                memcmp(text_get(&content), text_get(&expected), content.length) == 0;
    text_free(&content);
    text_free(&expected);
    return same;
}

void shrunk_file_choose_name(int directory_fd, char name[SHRUNK_FILE_NAME_MAX])
{
    struct stat status;
    unsigned number = 1;
    snprintf(name, SHRUNK_FILE_NAME_MAX, "shrunk.yaml");
    while (fstatat(directory_fd, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
           !is_unedited(directory_fd, name))
        snprintf(name, SHRUNK_FILE_NAME_MAX, "shrunk-%u.yaml", ++number);
}
