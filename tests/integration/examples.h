/* Runs the experiments of examples/ as they are, and reads their verdicts. */
#ifndef SEVER_TESTS_INTEGRATION_EXAMPLES_H
#define SEVER_TESTS_INTEGRATION_EXAMPLES_H

#include "tests/integration/sever.h"

/* They judge databases by the clock for half a minute each, and what they say of sever and severd
 * test_run_lab says in every build. A sanitizer's memory and slowness would only be in their way:
 * the short one is left, for the way through the programs' real answers. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { SHORT = 1 };
#else
enum { SHORT = 0 };
#endif

/* Skips where an ordinary user can have no lab. */
static inline void become_ordinary(void)
{
    void *asked = geteuid() == 0 ? &as_nobody : NULL;
    become_as_asked(&asked);
}

static inline const char *example(const char *name, char *path, size_t size)
{
    const char *source = getenv("SEVER_SOURCE_DIR");
    snprintf(path, size, "%s/examples/%s", source ? source : ".", name);
    return path;
}

/* `more` holds further arguments, or is NULL. */
static inline void start_example(struct child *child, const char *name, const char *out,
                                 const char *const more[])
{
    char file[512], directory[256];
    const char *argv[16] = {sever, "run", example(name, file, sizeof(file)), "--out",
                            path_of(directory, sizeof(directory), out, "")};
    for (size_t i = 5; more && more[i - 5]; i++)
        argv[i] = more[i - 5];
    start_program(child, argv);
}

static inline void finish_example(struct child *child, const char *out, int expected)
{
    char line[1024];
    struct text event_log = {0};
    while (child_read_line(child, line, sizeof(line)))
        text_append(&event_log, "%s\n", line);
    expect_code(child_finish(child, &event_log), expected, &event_log);
    expect_no_process(out);
    text_free(&event_log);
}

static inline void run_example(const char *name, const char *out, const char *const more[],
                               int expected)
{
    struct child child;
    start_example(&child, name, out, more);
    finish_example(&child, out, expected);
}

/* The verdict on an expectation whose sentence begins like this. */
static inline void expect_verdict(const char *out, const char *sentence, const char *verdict)
{
    json_t *journal = read_journal(out), *item;
    size_t i, found = 0;
    json_array_foreach(json_object_get(json_object_get(journal, "verdict"), "expectations"), i,
                       item)
    {
        const char *text = json_string_value(json_object_get(item, "expectation"));
        if (strncmp(text, sentence, strlen(sentence)) != 0)
            continue;
        found++;
        assert_string_equal(json_string_value(json_object_get(item, "verdict")), verdict);
    }
    assert_int_equal(found, 1);
    json_decref(journal);
}

#endif
