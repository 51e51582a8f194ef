/* The lessons of `sever lesson`. Each is an example experiment with a question. */
#ifndef SEVER_CHAOS_CLI_LESSONS_H
#define SEVER_CHAOS_CLI_LESSONS_H

#include "chaos/cli/init_files.h"
#include "chaos/report/report.h"

struct lesson {
    const char *name, *what;
    const char *question;
    struct init_file files[INIT_FILES_MAX]; /* the experiment comes first */
    const char *arguments[3];               /* for every node's command */
    enum report_outcome outcome;            /* the expected verdict */
    const char *answer;                     /* printed after the run */
};

extern const struct lesson lessons[];
extern const size_t lesson_count;

#endif
