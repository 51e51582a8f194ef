#include "tests/lib/test.h"

#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/files.h"

enum { OPEN_DIRECTORIES = 16 }; /* the most that nftw keeps open */

void files_find_built(const char *name, char *path, size_t size)
{
    const char *programs = getenv("SEVER_BIN_DIR");
    char self[PATH_MAX] = "";
    if (programs) {
        snprintf(path, size, "%s/../%s", programs, name);
        return;
    }
    assert_compare(readlink("/proc/self/exe", self, sizeof(self) - 1), >, 0);
    while (strcmp(strrchr(self, '/'), "/tests") != 0)
        *strrchr(self, '/') = '\0';
    snprintf(path, size, "%s/../%s", self, name);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

int files_remove_directory(const char *directory)
{
    return nftw(directory, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS);
}

bool files_are_kept(void)
{
    return getenv("SEVER_KEEP") != NULL;
}

char *files_begin(char *path)
{
    char *made = mkdtemp(path);
    if (made && files_are_kept())
        print_message("its files are in %s\n", made);
    return made;
}

int files_end(const char *path)
{
    return files_are_kept() ? 0 : files_remove_directory(path);
}
