/* Reads text files as editors save them. Sever's programs read all their input files here. */
#ifndef SEVER_BASE_TEXT_FILE_H
#define SEVER_BASE_TEXT_FILE_H

#include <stddef.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Sets content (empty, the caller's to free) to the file at path, "-" for standard input, without
 * the byte-order mark that some editors put in front. 0, or with the path as place and nothing in
 * content: -errno; -E2BIG when there are more than `limit` bytes; -EINVAL for UTF-16. */
int text_file_read(const char *path, size_t limit, struct text *content, struct error *error);

/* Reads a file below a directory, opening it with safe_path_open_beneath (safe_path.h). */
int text_file_read_beneath(int directory, const char *shown, const char *name, size_t limit,
                           struct text *content, struct error *error);

/* How many of the bytes are UTF-8's byte-order mark: 3 or 0. For texts that come otherwise. */
size_t text_mark_length(const char *bytes, size_t length);

/* Puts "PATH: " before the place of an error. */
void text_file_name(struct error *error, const char *path);

#endif
