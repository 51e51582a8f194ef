#include "tests/integration/lib/examples.h"

void become_ordinary(void)
{
    void *asked = geteuid() == 0 ? &as_nobody : NULL;
    become_as_asked(&asked);
}

const char *example(const char *name, char *path, size_t size)
{
    const char *source = getenv("SEVER_SOURCE_DIR");
    snprintf(path, size, "%s/examples/%s", source ? source : ".", name);
    return path;
}

void start_example(struct child *child, const char *name, const char *out, const char *const more[])
{
    char file[512], directory[256];
    const char *argv[16] = {sever, "run", example(name, file, sizeof(file)), "--out",
                            path_of(directory, sizeof(directory), out, "")};
    for (size_t i = 5; more && more[i - 5]; i++)
        argv[i] = more[i - 5];
    start_program(child, argv);
}

void finish_example(struct child *child, const char *out, int expected)
{
    char line[1024];
    struct text event_log = {0};
    while (child_read_line(child, line, sizeof(line)))
        text_append(&event_log, "%s\n", line);
    expect_code(child_finish(child, &event_log), expected, &event_log);
    expect_no_process(out);
    text_free(&event_log);
}

void run_example(const char *name, const char *out, const char *const more[], int expected)
{
    struct child child;
    start_example(&child, name, out, more);
    finish_example(&child, out, expected);
}

void expect_verdict(const char *out, const char *sentence, const char *verdict)
{
    json_t *journal = read_journal(out), *item;
    size_t i, found = 0;
    const char *actual = "";
    json_array_foreach(json_object_get(json_object_get(journal, "verdict"), "expectations"), i,
                       item)
    {
        const char *text = json_string_value(json_object_get(item, "expectation"));
        if (strncmp(text, sentence, strlen(sentence)) != 0)
            continue;
        found = strcmp(text, sentence) == 0 ? 1 : found + 1;
        actual = json_string_value(json_object_get(item, "verdict"));
        if (strcmp(text, sentence) == 0)
            break; /* A whole sentence may also be the beginning of another one. */
    }
    assert_int_equal(found, 1);
    assert_string_equal(actual, verdict);
    json_decref(journal);
}
