/* Provides shared helpers for the option tests of raftkv and apkv. */
#ifndef SEVER_TESTS_OPTIONS_FIXTURE_H
#define SEVER_TESTS_OPTIONS_FIXTURE_H

#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "examples/common/options.h"

extern enum options_action action;
extern struct error error;

/* Each test file defines this to parse space-separated arguments for its program. */
int parse(const char *words);

enum { WORDS_MAX = 32 };

/* Splits the words into argv, which has room for WORDS_MAX. Returns argc. */
int split_words(const char *words, char **argv);

#define EIGHT_NODES                                                                                \
    "a=127.0.0.1:1,b=127.0.0.1:1,c=127.0.0.1:1,d=127.0.0.1:1,e=127.0.0.1:1,f=127.0.0.1:1,"         \
    "g=127.0.0.1:1,h=127.0.0.1:1"

struct mistake {
    const char *words, *place, *hint;
};

void assert_mistakes(const struct mistake *mistakes, size_t count);
void invalid_common_options_are_reported(void **state);

/* Both programs accept these options. */
#define COMMON_WORDS                                                                               \
    "--peers n3=127.0.0.3:17000,n2=127.0.0.2:17000,n1=127.0.0.1:17000 --id n2 --data /d "          \
    "--bind 127.0.0.2 -p 7000 --log-level debug "

void assert_common_words(const struct common_options *common);
void assert_common_defaults(const struct common_options *common);

#endif
