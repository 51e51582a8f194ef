/* The command-line parser of all of Sever's programs. A program describes each option in one row of
 * a table, and both the parsing and the help text come from that row:
 *
 *     #define AT(member) OPTION_FIELD(struct settings, member)
 *     static const struct option_row rows[] = {
 *         {"--out", "DIR", "write the results there", option_read_text, AT(out), .letter = 'o'},
 *         {"--jobs", "N", "use N threads", option_read_integer, AT(jobs), .maximum = 64},
 *         {"--json", NULL, "print JSON", option_read_flag, AT(json)},
 *         {0}};
 *
 * A value is written as "--out DIR", "--out=DIR", "-o DIR" or "-oDIR". Options and operands may be
 * mixed, and "--" ends both. The parser does no I/O and has no global state. Strings that it stores
 * point into argv. */
#ifndef SEVER_BASE_OPTION_H
#define SEVER_BASE_OPTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* One option or operand of a command line. */
struct option_value {
    const struct option_row *row; /* NULL for an operand */
    const char *text;             /* NULL if the option was given without a value */
    void *target, *field;         /* the caller's structure, and the row's member in it */
    struct error *error;
};
/* Checks and stores a value. Returns a negative code if the value is wrong. The option's name then
 * becomes the place of the error. */
typedef int option_read_fn(const struct option_value *value);

struct option_row {
    const char *name;     /* "--out"; NULL ends the table */
    const char *value;    /* the value's name in the help text; NULL for a flag */
    const char *help;     /* NULL hides the option */
    option_read_fn *read; /* NULL accepts and ignores the option */
    size_t offset, size;  /* the member that receives the value; see OPTION_FIELD */
    size_t given;         /* the offset of a bool that is set with the option; 0 for none */
    size_t count;         /* the offset of the size_t in which option_read_list counts */
    const char *fallback; /* the default, which is read like a value and shown in the help text */
    int64_t minimum, maximum;   /* the range of a number, duration or size; maximum 0 is no limit */
    const char *const *choices; /* the names for option_read_choice, ending with NULL */
    char letter;                /* the short form, or 0 */
    bool optional;              /* the value may be left out, so it needs "=" */
};
#define OPTION_FIELD(type, member)                                                                 \
    .offset = offsetof(type, member), .size = sizeof(__typeof__(((type *)0)->member))

option_read_fn option_read_flag;     /* sets a bool */
option_read_fn option_read_boolean;  /* reads a bool as Go does: the option alone means true */
option_read_fn option_read_text;     /* stores a const char * */
option_read_fn option_read_nonempty; /* does the same, but refuses "" */
option_read_fn option_read_list;     /* appends to an array of const char *, and refuses "" */
option_read_fn option_read_integer;  /* stores an integer of 32 or 64 bits */
option_read_fn option_read_unsigned; /* stores any uint64_t */
option_read_fn option_read_duration; /* stores nanoseconds in a uint64_t */
option_read_fn option_read_size;     /* stores bytes in a uint64_t */
option_read_fn option_read_choice;   /* stores the index of the name in an enum */

/* Each style allows or forbids a spelling, so that a program can match the tool that it
 * replaces. */
enum option_style {
    OPTION_STYLE_PREFIXES = 1 << 0,        /* "--lis" means --listen, if that is unambiguous */
    OPTION_STYLE_ONE_DASH = 1 << 1,        /* "-listen" means --listen */
    OPTION_STYLE_EN_DASH = 1 << 2,         /* the first dash may be U+2013, as on some web pages */
    OPTION_STYLE_DASHED_OPERANDS = 1 << 3, /* "-1s" is an operand, and "-oDIR" is too */
    OPTION_STYLE_DASHES_NO_VALUE = 1 << 4, /* "--" is never the value of the option before it */
};

enum { OPTION_TABLES_MAX = 4 };

struct option_syntax {
    /* All tables describe the same structure. */
    const struct option_row *tables[OPTION_TABLES_MAX];
    const char *advice; /* follows "unknown option --x: ", such as "see severd --help" */
    unsigned style;     /* enum option_style */
};

/* The words of a command line that are not options. */
struct option_words {
    char **operands;
    size_t operand_count;
    char **rest; /* the words after "--"; NULL if there is no "--" */
    size_t rest_count;
};

/* Stores the defaults and then the options of argv[1] to argv[argc - 1] in *target. Moves the
 * operands in front of the options in argv, as getopt does in the other direction. If `words` is
 * NULL, operands are refused and argv is not changed. Returns 0 or -EINVAL. */
[[nodiscard]]
int option_parse(const struct option_syntax *syntax, int argc, char **argv, void *target,
                 struct option_words *words, struct error *error);

/* Appends a line for each visible option. The descriptions start in this column. */
void option_append_help(const struct option_row *rows, size_t column, struct text *out);

/* Holds the parser's position, for programs that call option_next and option_store themselves
 * instead of option_parse. */
struct option_scanner {
    const struct option_syntax *syntax;
    char **next, **end;  /* the words that have not been read */
    const char *letters; /* what is left of a group of short options such as -hV */
    bool at_rest;        /* "--" has been read */
};
/* Finds the next option or operand, and fills value->row and value->text. Returns 1, or 0 at the
 * end and at "--". Returns -EINVAL for a mistake; value->row is then NULL if the option is
 * unknown. */
[[nodiscard]]
int option_next(struct option_scanner *scanner, struct option_value *value, struct error *error);
/* Passes the text to the row's reader. Returns 0 or -EINVAL. */
[[nodiscard]]
int option_store(const struct option_row *row, const char *text, void *target, struct error *error);

#endif
