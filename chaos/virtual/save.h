/* Copies the results out of a guest. */
#ifndef SEVER_CHAOS_VIRTUAL_SAVE_H
#define SEVER_CHAOS_VIRTUAL_SAVE_H

#include "proxy/base/error.h"

/* Copies the files, directories and symbolic links in `source` to a directory. It keeps holes,
 * because databases preallocate large files. It skips mounts, and never replaces a file. */
[[nodiscard]]
int guest_save_files(const char *source, int directory_fd, struct error *error);

#endif
