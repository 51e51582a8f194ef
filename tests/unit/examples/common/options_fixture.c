#include "tests/unit/examples/common/options_fixture.h"

enum options_action action;
struct error error;

int split_words(const char *words, char **argv)
{
    static char copy[512], name[] = "program";
    int argc = 0;
    argv[argc++] = name;
    assert_compare(strlen(words), <, sizeof(copy));
    memcpy(copy, words, strlen(words) + 1);
    for (char *at = copy; *at;) {
        argv[argc++] = at;
        at += strcspn(at, " ");
        if (*at)
            *at++ = '\0';
    }
    argv[argc] = NULL;
    error = (struct error){0};
    return argc;
}

void assert_mistakes(const struct mistake *mistakes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(parse(mistakes[i].words), -EINVAL);
        if (*mistakes[i].place)
            assert_string_equal(error.place, mistakes[i].place);
        assert_non_null(strstr(error.message, mistakes[i].hint));
    }
}

void invalid_common_options_are_reported(void **state)
{
    (void)state;
    static const struct mistake mistakes[] = {
        {"--data d", "--id", "required"},
        {"--id n1", "--data", "required"},
        {"--id n1 --data d --peers n2", "--peers", "NAME=HOST:PORT"},
        {"--id n1 --data d --peers n2=", "--peers", ""},
        {"--id n1 --data d --peers n2=127.0.0.1:1,", "--peers", "comma"},
        {"--id n1 --data d --peers n2=127.0.0.1:1,n2=127.0.0.1:2", "--peers", "twice"},
        {"--id n1 --data d --peers =127.0.0.1:1", "--peers", "node name"},
        {"--id n1 --data d --peers n/2=127.0.0.1:1", "--peers", "node name"},
        {"--id n1 --data d --peers " EIGHT_NODES ",i=127.0.0.1:1", "--peers", "9 nodes"},
        {"--id n1 --data d --peers " EIGHT_NODES ",i=127.0.0.1:1,j=127.0.0.1:1", "--peers",
         "9 nodes"},
        {"--id n1 --data d --log-level loud", "--log-level", "debug"},
        {"--id n1 --data d -p 60000", "--peer-port", "65535"},
        {"--id n1 --data d -p 70000", "--port", "65535"},
        {"--id n1 --data d --nonsense", "", "unknown option --nonsense: see --help"},
        {"--id n1 --data d more", "", "'more': see --help"},
        {"--id n1 --data", "", "--data needs a value"},
    };
    assert_mistakes(mistakes, sizeof(mistakes) / sizeof(mistakes[0]));
}

void assert_common_words(const struct common_options *common)
{
    char text[ADDRESS_TEXT_MAX];
    assert_int_equal(action, OPTIONS_RUN);
    assert_string_equal(common->id, "n2");
    assert_string_equal(common->data_directory, "/d");
    assert_string_equal(address_format(&common->client_address, text), "127.0.0.2:7000");
    assert_string_equal(address_format(&common->peer_address, text), "127.0.0.2:17000");
    assert_int_equal(common->log_level, LOG_LEVEL_DEBUG);
}

void assert_common_defaults(const struct common_options *common)
{
    char text[ADDRESS_TEXT_MAX];
    assert_string_equal(address_format(&common->client_address, text), "127.0.0.1:6379");
    assert_string_equal(address_format(&common->peer_address, text), "127.0.0.1:16379");
    assert_int_equal(common->log_level, LOG_LEVEL_INFO);
}
