/* Reads the lessons of `sever lesson` from the files of chaos/lessons, which the build embeds in
 * the program. lessons.c describes their format. */
#ifndef SEVER_CHAOS_CLI_LESSONS_H
#define SEVER_CHAOS_CLI_LESSONS_H

#include "chaos/experiment/document.h"
#include "chaos/init/files.h"
#include "chaos/report/report.h"

enum { LESSONS_MAX = 64, LESSON_ARGUMENTS_MAX = 8 };

struct lesson {
    char name[32], file_name[40];
    const char *example_name; /* The commands in its header use this name for that file. */
    const char *summary, *question, *answer;
    struct init_file files[INIT_FILES_MAX];          /* The experiment comes first. */
    const char *arguments[LESSON_ARGUMENTS_MAX + 1]; /* Every node's command gets these. */
    enum verdict_outcome outcome;                    /* This is the expected verdict. */
    struct document document; /* The lesson's strings point into this document. */
};

struct lesson_list {
    struct lesson items[LESSONS_MAX];
    size_t count;
};

/* An archive is a sequence of strings: a path, its file's content, and so on, up to an empty path.
 * This one holds the lessons in order, and the files of examples/ that they name. */
extern const unsigned char lesson_archive[];

/* Checks every lesson, and lists those that run in a terminal. Returns 0, or -EINVAL with the place
 * of the mistake. In both cases, call lessons_free. */
[[nodiscard]]
int lessons_read(const char *archive, struct lesson_list *list, struct error *error);
void lessons_free(struct lesson_list *list);
const struct lesson *lessons_find(const struct lesson_list *list, const char *name); /* or NULL */

#endif
