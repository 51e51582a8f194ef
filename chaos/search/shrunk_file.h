/* Writes the result of shrinking without overwriting the user's work. The file's last line holds a
 * checksum of the rest, which shows whether anyone has edited it. */
#ifndef SEVER_CHAOS_SEARCH_SHRUNK_FILE_H
#define SEVER_CHAOS_SEARCH_SHRUNK_FILE_H

#include "proxy/base/text.h"

enum { SHRUNK_FILE_NAME_MAX = 32 };

/* Chooses the first of shrunk.yaml, shrunk-2.yaml and so on that is missing or unedited. */
void shrunk_file_choose_name(int directory_fd, char name[SHRUNK_FILE_NAME_MAX]);
void shrunk_file_append_checksum(struct text *content);

#endif
