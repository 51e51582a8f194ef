#include "tests/lib/test.h"

#include <string.h>

#include "chaos/try/checks/options.h"

#define LOCK "--acquire", "a", "--release", "r"

/* The words are pairs of an option and its value. */
static struct check_options give(const char *const *words, const char *write, const char *read)
{
    struct check_options options = {.write = write, .read = read};
    for (; *words; words += 2) {
        size_t index = 0;
        while (strcmp(check_option_at(index)->name, words[0]) != 0)
            index++;
        options.values[index] = words[1];
    }
    return options;
}

static void a_refusal_names_the_option_that_fits(void **)
{
    static const struct {
        const char *words[9];
        const char *write, *read, *message;
    } cases[] = {
        {{LOCK, "--renew", "n", "--lease", "5s"}, NULL, NULL, NULL},
        {{LOCK, "--lease", "none"}, NULL, NULL, NULL},
        {{"--add", "a"}, NULL, "get", NULL},
        {{"--cas", "c"}, "set {value}", "get", NULL},
        {{"--remove", "d", "--exactly-once", "", "--invariant", "i"}, "set {value}", "get", NULL},
        {{"--acquire", "a"}, NULL, NULL, "add --release"},
        {{LOCK, "--renew", "n"}, NULL, NULL, "needs --lease"},
        {{LOCK, "--renew", "n", "--lease", "none"}, NULL, NULL, "remove --renew"},
        {{LOCK, "--lease", "10"}, NULL, NULL, "or 'none'"},
        {{LOCK, "--add", "a"}, NULL, NULL, "--acquire and --add check different things"},
        {{"--cas", "c", "--remove", "d"},
         "set {value}",
         "get",
         "--cas and --remove check different"},
        {{"--generate", "g"}, NULL, "get", "remove --read"},
        {{"--transfer", "t"}, NULL, NULL, "needs --read"},
        {{"--cas", "c"}, NULL, "get", "--cas needs --write"},
        {{0}, "incr", "get", "--add for a counter"},
        {{0}, "lock {owner}", "get", "--acquire"},
        {{0}, "move {from} {to} {value}", "get", "--transfer"},
        {{0}, "swap {from} {to}", "get", "--cas"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct check_options options = give(cases[i].words, cases[i].write, cases[i].read);
        struct error error = {0};
        int code = check_options_validate(&options, &error);
        if (cases[i].message ? !strstr(error.message, cases[i].message) : code != 0)
            fail_msg("case %zu: %s", i, error.message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_refusal_names_the_option_that_fits)};
    return cmocka_run_group_tests_name("try/checks/options", tests, NULL, NULL);
}
