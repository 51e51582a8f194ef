#include "tests/lib/test.h"

#include "chaos/audit/audit.h"

static void errors_about_missing_containers_are_recognized(void **state)
{
    static const char *const errors[] = {
        "relation \"sever_set\" does not exist",
        "FATAL:  database \"postgres\" does not exist",
        "could not open file \"base/5/16384\": No such file or directory",
        "ERROR 1146 (42S02): Table 'test.t' doesn't exist",
        "ERROR 1049 (42000): Unknown database 'test'",
        "Error: in prepare, no such table: t",
        "HTTP 404: <Error><Code>NoSuchBucket</Code>",
        "unconfigured table t",
        "index_not_found_exception",
        "nats: stream not found"};
    (void)state;
    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
        if (!audit_error_means_vanished(errors[i]))
            fail_msg("not recognized: %s", errors[i]);
}

static void other_errors_are_not(void **state)
{
    static const char *const errors[] = {"",
                                         "table",
                                         "the database system is starting up",
                                         "database error: no such host",
                                         "role \"postgres\" does not exist",
                                         "HTTP 404: Not Found",
                                         "sh: psql: not found",
                                         "could not open file \"base/5/1\": Input/output error"};
    (void)state;
    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
        if (audit_error_means_vanished(errors[i]))
            fail_msg("wrongly recognized: %s", errors[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(errors_about_missing_containers_are_recognized),
        cmocka_unit_test(other_errors_are_not)};
    return cmocka_run_group_tests_name("vanished", tests, NULL, NULL);
}
