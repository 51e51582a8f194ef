/* These tests feed damaged and hostile streams to the receiver of a run's files. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/directory.h"
#include "chaos/run/pod/transfer.h"
#include "proxy/base/text.h"

#define RECORD(path) "\x1e{\"path\":\"" path "\",\"size\":2,\"executable\":false}"
#define END "\x1e{}"

static int receive(const char *stream, size_t length)
{
    char path[] = "/tmp/sever-transfer-XXXXXX", *bytes = memory_copy_text(stream);
    json_t *message = NULL;
    int directory = open(mkdtemp(path), O_DIRECTORY | O_CLOEXEC);
    FILE *in = fmemopen(bytes, length, "r");
    int code = transfer_receive(in, directory, &message, NULL);
    assert_int_equal(message != NULL, code == 0);
    json_decref(message);
    fclose(in);
    free(bytes);
    directory_discard(directory, path, false);
    close(directory);
    return code;
}

static void a_stream_that_ends_early_is_an_error(void **state)
{
    (void)state;
    static const char stream[] = RECORD("a/b/c") "\x1e\x1e" RECORD("a/d") "xy" END;
    for (size_t length = 1; length < sizeof(stream); length++)
        assert_int_equal(receive(stream, length), length == strlen(stream) ? 0 : -EPIPE);
}

static void no_file_is_replaced_or_written_elsewhere(void **state)
{
    (void)state;
    static const struct {
        const char *stream;
        int code;
    } cases[] = {{RECORD("../sever-transfer") "xy" END, -EPERM},
                 {RECORD("a/../../sever-transfer") "xy" END, -EPERM},
                 {RECORD("/tmp/sever-transfer") "xy" END, -EPERM},
                 {RECORD("a") "xy" RECORD("./a") "xy" END, -EEXIST}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(receive(cases[i].stream, strlen(cases[i].stream)), cases[i].code);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_that_ends_early_is_an_error),
        cmocka_unit_test(no_file_is_replaced_or_written_elsewhere),
    };
    return cmocka_run_group_tests_name("transfer", tests, NULL, NULL);
}
