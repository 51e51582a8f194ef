#include "tests/lib/test.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/results.h"
#include "tests/lib/files.h"

static void a_marked_directory_is_no_input(void **state)
{
    (void)state;
    static const char *const directories[] = {"bugs", "bugs/first", "src", "src/bug", "src/data"};
    /* The marker is stored in the user's project, so its name must stay. */
    static const char *const files[] = {"bugs/first/.sever-output", "src/bug/.sever-output",
                                        "src/data/README.txt"};
    char top[] = "/tmp/sever-marker-XXXXXX";
    struct image_results results = {0};
    assert_non_null(files_begin(top));
    int fd = open(top, O_DIRECTORY);
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        assert_int_equal(mkdirat(fd, directories[i], 0700), 0);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        assert_int_equal(mknodat(fd, files[i], S_IFREG | 0600, 0), 0);
    close(fd);
    free(image_results_find(top, ".", &results));
    assert_int_equal(results.count, 2);
    assert_string_equal(results.paths[0], "bugs");
    assert_string_equal(results.paths[1], "src/bug");
    image_results_free(&results);
    assert_int_equal(files_end(top), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_marked_directory_is_no_input)};
    return cmocka_run_group_tests_name("results", tests, NULL, NULL);
}
