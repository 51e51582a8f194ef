/* Small files such as those in /proc and /sys. These functions allocate no memory, so a child may
 * call them between fork and execve. */
#ifndef SEVER_BASE_KERNEL_FILE_H
#define SEVER_BASE_KERNEL_FILE_H

#include <stddef.h>

/* Reads at most size - 1 bytes into the buffer as a string, and returns the buffer. The string is
 * empty if the file cannot be read. */
char *kernel_file_read(const char *path, char *buffer, size_t size);
/* Writes the string to an existing file in one call. Returns 0 or -errno. */
[[nodiscard]]
int kernel_file_write(const char *path, const char *text);

#endif
