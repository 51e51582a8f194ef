/* Reads text files as editors save them. Sever's programs read all their input files here. */
#ifndef SEVER_BASE_TEXT_FILE_H
#define SEVER_BASE_TEXT_FILE_H

#include <stddef.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Reads a file, or standard input for "-", and removes a leading byte-order mark. `content` must be
 * empty, and the caller frees it. Returns 0, -E2BIG for more than `limit` bytes, -EINVAL for
 * UTF-16, or another -errno. On failure, `content` is empty and the path is the error's place. */
[[nodiscard]]
int text_file_read(const char *path, size_t limit, struct text *content, struct error *error);

/* Reads a file below a directory, opening it with safe_path_open_beneath (safe_path.h). */
[[nodiscard]]
int text_file_read_beneath(int directory, const char *shown, const char *name, size_t limit,
                           struct text *content, struct error *error);

/* Returns 3 if the bytes begin with UTF-8's byte-order mark, and otherwise 0. Use it for text that
 * does not come from a file. */
size_t text_mark_length(const char *bytes, size_t length);

/* Puts "PATH: " before the place of an error. */
void text_file_name(struct error *error, const char *path);

#endif
