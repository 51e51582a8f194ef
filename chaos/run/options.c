#include "chaos/run/options.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/run/option_value.h"
#include "proxy/base/units.h"

enum { SEARCH_MAX = 1000000000 };

const char *option_value(int argc, char **argv, int *at, const char *name, struct error *error)
{
    size_t length = strlen(name);
    if (strncmp(argv[*at], name, length) != 0)
        return NULL;
    if (argv[*at][length] == '=')
        return argv[*at] + length + 1;
    if (argv[*at][length] != '\0')
        return NULL;
    if (*at + 1 >= argc || strcmp(argv[*at + 1], "--") == 0) {
        error_set(error, -EINVAL, "%s needs a value", name);
        return "";
    }
    return argv[++*at];
}

static int parse_seed(const char *text, struct run_options *options, struct error *error)
{
    char *end;
    errno = 0;
    unsigned long long seed = strtoull(text, &end, 10);
    if (errno || *end || text[0] < '0' || text[0] > '9' || seed > INT64_MAX)
        return error_set(error, -EINVAL, "--seed %s: write a whole number from 0 to %lld", text,
                         (long long)INT64_MAX);
    options->seed = seed;
    options->has_seed = true;
    return 0;
}

static int parse_search(const char *text, struct run_options *options, struct error *error)
{
    int64_t count;
    int code = units_parse_integer(text, 1, SEARCH_MAX, "--search", &count, error);
    if (code == 0)
        options->search = (uint64_t)count;
    return code;
}

/* Whether argv[*at] is an option with a value; what is wrong with that is in *error. */
static bool take_value(int argc, char **argv, int *at, struct run_options *options,
                       struct error *error)
{
    const char *value;
    if ((value = option_value(argc, argv, at, "--seed", error))) {
        if (!error->code)
            parse_seed(value, options, error);
    } else if (!options->simulated && (value = option_value(argc, argv, at, "--network", error))) {
        options->has_network = true;
        if (!error->code)
            experiment_parse_network(value, &options->network, error);
    } else if (options->simulated && (value = option_value(argc, argv, at, "--search", error))) {
        if (!error->code)
            parse_search(value, options, error);
    } else if ((value = option_value(argc, argv, at, "--out", error))) {
        options->out = value;
        if (!error->code && !*value)
            error_set(error, -EINVAL, "--out needs the name of a directory");
    }
    return value != NULL;
}

static bool take_flag(const char *word, struct run_options *options)
{
    bool help = strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
    bool json = strcmp(word, "--json") == 0, quiet = strcmp(word, "--quiet") == 0;
    options->help |= help;
    options->json |= json;
    options->quiet |= quiet;
    return help || json || quiet;
}

int run_parse_options(int argc, char **argv, struct run_options *options, struct error *error)
{
    *options = (struct run_options){.simulated = strcmp(argv[0], "sim") == 0};
    for (int i = 1; i < argc; i++) {
        struct error wrong = {0};
        if (strcmp(argv[i], "--") == 0) {
            options->extra = argv + i + 1;
            options->extra_count = (size_t)(argc - i - 1);
            break;
        }
        if (take_flag(argv[i], options))
            continue;
        if (!take_value(argc, argv, &i, options, &wrong)) {
            if (argv[i][0] == '-' && argv[i][1])
                error_set(&wrong, -EINVAL,
                          "unknown option %s: the options are --seed, %s, --out, --json and "
                          "--quiet; put -- before arguments for the nodes",
                          argv[i], options->simulated ? "--search" : "--network");
            else if (options->file)
                error_set(&wrong, -EINVAL,
                          "expected one experiment file, but got %s and %s; put -- before "
                          "arguments for the nodes",
                          options->file, argv[i]);
            else
                options->file = argv[i];
        }
        if (wrong.code) {
            if (error)
                *error = wrong;
            return -EINVAL;
        }
    }
    if (!options->file && !options->help)
        return error_set(error, -EINVAL, "the experiment file is missing: write sever %s FILE",
                         argv[0]);
    return 0;
}

void run_append_slug(const char *text, struct text *out)
{
    size_t begin = out->length;
    bool gap = false;
    for (const char *at = text; *at; at++) {
        unsigned char byte = (unsigned char)*at;
        bool plain = byte < 128 && (isalnum(byte) || byte == '_' || byte == '.');
        if (plain && (out->length > begin || byte != '.')) { /* no hidden files, no ".." */
            if (gap && out->length > begin)
                text_append(out, "-");
            text_append_bytes(out, at, 1);
            gap = false;
        } else {
            gap = true;
        }
    }
    if (out->length == begin)
        text_append(out, "experiment");
}
