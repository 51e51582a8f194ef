/* Finds built files, and manages a test's temporary directory. */
#ifndef SEVER_TESTS_LIB_FILES_H
#define SEVER_TESTS_LIB_FILES_H

#include <stdbool.h>
#include <stddef.h>

/* Finds a built file such as "bin/severd", relative to SEVER_BIN_DIR or else to the test program,
 * which is two levels below the build directory. Fails the test on error. */
void files_find_built(const char *name, char *path, size_t size);

/* Removes a directory recursively. Returns 0 on success. */
int files_remove_directory(const char *directory);

/* files_begin works like mkdtemp, and files_end removes the directory. With SEVER_KEEP=1, the
 * directory is kept and its path is printed. */
char *files_begin(char *path);
int files_end(const char *path); /* Returns 0 on success. */
bool files_are_kept(void);

#endif
