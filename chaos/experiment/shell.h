/* This pure module knows enough POSIX shell syntax to substitute a value as data and to find the
 * commands of pipelines. */
#ifndef SEVER_CHAOS_EXPERIMENT_SHELL_H
#define SEVER_CHAOS_EXPERIMENT_SHELL_H

#include <stdbool.h>
#include <stddef.h>

#include "chaos/experiment/template.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* ---- scripts as arguments and files ---------------------------------------------------------- */

/* Follows the words of one command, to find a script among them. Zero-initialise it. */
struct shell_command {
    enum { SHELL_START, SHELL_OTHER, SHELL_OPTIONS, SHELL_SCRIPT, SHELL_EVAL } state;
    unsigned operands; /* how many words that are not options may still come before -c */
};
void shell_command_add(struct shell_command *command, const char *word);
/* Whether a shell will execute the next word, as it does after `sh -c` or `eval`. */
bool shell_command_expects_script(const struct shell_command *command);

/* Whether the program with this name or path is a shell. */
bool shell_is_program(const char *path);
/* Whether a file is a shell script, judging by its extension or its "#!" line. */
bool shell_is_script_file(const char *name, const char *content);

/* ---- scanning -------------------------------------------------------------------------------- */

enum shell_quoting {
    SHELL_UNQUOTED,
    SHELL_SINGLE_QUOTES,
    SHELL_DOUBLE_QUOTES,
    SHELL_HERE_DOCUMENT,
    SHELL_LITERAL_DOCUMENT, /* a here-document with a quoted delimiter */
    SHELL_COMMENT,
};

/* One command of a pipeline that has at least two and runs in the foreground. */
struct shell_stage {
    size_t begin, end; /* offsets in the script */
    unsigned number;   /* in its pipeline, from 1 */
    size_t previous;   /* index of the stage that feeds this one, if number > 1 */
    bool last;
    bool handled; /* the script handles a failure: by ||, by !, or as a condition */
};

struct shell_syntax {
    struct shell_stage *stages;
    size_t stage_count;
    /* The context in which more text would continue the script. */
    char *nested; /* the text so far of an unfinished nested script, or NULL */
    enum shell_quoting quoting;
    bool escaped;    /* directly after a backslash */
    bool backquoted; /* inside `...` */

    bool malformed; /* something is not closed, or is nested too deeply */
};
/* Accepts any text. Release the result with shell_syntax_free. */
void shell_scan(const char *script, struct shell_syntax *syntax);
void shell_syntax_free(struct shell_syntax *syntax);

/* ---- quoting --------------------------------------------------------------------------------- */

/* Whether no character of the text has a special meaning to a shell, inside or outside quotes. */
bool shell_is_plain(const char *text);
/* Appends `value`, quoted for the context at the end of the script. This may add to `assignments`,
 * which must run before the script. Returns -EINVAL if a line break in the value could end a
 * here-document. */
[[nodiscard]]
int shell_append_value(struct text *script, struct text *assignments, const char *value,
                       struct error *error);
/* Like experiment_expand, for a template that a shell will execute. Each value reaches the shell as
 * data and as one word. Only the blanks in {peers}, which the user has written, separate words. */
[[nodiscard]]
int experiment_expand_script(const char *template, const struct experiment_pair *variables,
                             size_t count, char **out, struct error *error);

#endif
