#include "tests/integration/lib/lab_fixture.h"

void become_nobody(struct severd *severd)
{
    if (chown(severd->directory, NOBODY, NOBODY) || setgroups(0, NULL) ||
        setresgid(NOBODY, NOBODY, NOBODY) || setresuid(NOBODY, NOBODY, NOBODY))
        _exit(126);
    prctl(PR_SET_PDEATHSIG, SIGTERM); /* Changing the user ID clears this setting. */
}

void launch(struct fixture *fixture, void (*become)(struct severd *severd))
{
    severd_launch(&fixture->severd, "2", NULL, become);
    severd_await_log(&fixture->severd, "ready: control");
    snprintf(fixture->url_setting, sizeof(fixture->url_setting), "SEVER_URL=%s",
             fixture->severd.url);
    fixture->environment[0] = fixture->url_setting;
    fixture->environment[1] =
        "ASAN_OPTIONS=verify_asan_link_order=0"; /* The clock library loads first. */
}

void start_severd(struct fixture *fixture)
{
    launch(fixture, fixture->as_nobody ? become_nobody : NULL);
}

static int open_fixture(void **state, bool as_nobody)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    *state = fixture;
    fixture->as_nobody = as_nobody;
    files_find_built("bin/severctl", fixture->severctl, sizeof(fixture->severctl));
    ssize_t length = readlink("/proc/self/exe", fixture->self, sizeof(fixture->self) - 1);
    assert_compare(length, >, 0);
    fixture->self[length] = '\0';
    start_severd(fixture);
    return 0;
}

int set_up(void **state)
{
    return open_fixture(state, false);
}

int set_up_as_nobody(void **state)
{
    return open_fixture(state, geteuid() == 0);
}

int tear_down(void **state)
{
    struct fixture *fixture = *state;
    if (fixture->severd.pid > 0)
        severd_stop(&fixture->severd);
    free(fixture);
    return 0;
}

/* --- severctl --- */

void add(struct line *line, const char *word)
{
    assert_compare(line->count + 1, <, ARGUMENTS_MAX);
    line->words[line->count++] = word;
    line->words[line->count] = NULL;
}

void begin_line(struct line *line, const struct fixture *fixture)
{
    line->count = 0;
    if (fixture->as_nobody) {
        add(line, "setpriv");
        add(line, "--reuid=65534");
        add(line, "--regid=65534");
        add(line, "--clear-groups");
    }
    add(line, fixture->severctl);
}

void add_words(struct line *line, char *words)
{
    while (*words) {
        size_t length = strcspn(words, " ");
        bool last = words[length] == '\0';
        words[length] = '\0';
        add(line, words);
        words += length + (last ? 0 : 1);
    }
}

int ctl(struct fixture *fixture, struct text *output, const char *command)
{
    char words[512];
    struct line line;
    snprintf(words, sizeof(words), "%s", command);
    begin_line(&line, fixture);
    add_words(&line, words);
    text_clear(output);
    return child_run(line.words, fixture->environment, NULL, output);
}

void must(struct fixture *fixture, const char *command)
{
    struct text output = {0};
    if (ctl(fixture, &output, command))
        fail_msg("severctl %s: %s", command, text_get(&output));
    text_free(&output);
}

void start(struct fixture *fixture, struct child *child, const char *node, const char *role)
{
    char words[256];
    struct line line;
    snprintf(words, sizeof(words), "%s", role);
    begin_line(&line, fixture);
    add(&line, "lab");
    add(&line, "exec");
    add(&line, node);
    add(&line, "--");
    add(&line, fixture->self);
    add_words(&line, words);
    child_start(child, line.words, fixture->environment);
}

uint64_t read_result(struct child *child, const char *wanted)
{
    char line[256];
    if (!child_read_line(child, line, sizeof(line)) || strncmp(line, wanted, strlen(wanted)) != 0)
        fail_msg("not '%s' but '%s'", wanted, line);
    return strtoull(line + strlen(wanted), NULL, 10);
}

void start_server(struct fixture *fixture, struct child *child, const char *node)
{
    start(fixture, child, node, "serve 2379");
    read_result(child, "ready");
}

static unsigned long ping_for(struct fixture *fixture, const char *node, const char *host,
                              int timeout_ms)
{
    char role[64], line[64];
    struct child child;
    unsigned long answered = 0;
    snprintf(role, sizeof(role), "ping %s 5 %d", host, timeout_ms);
    start(fixture, &child, node, role);
    assert_true(child_read_line(&child, line, sizeof(line)));
    assert_int_equal(sscanf(line, "answered %lu of 5", &answered), 1);
    assert_int_equal(child_finish(&child, NULL), 0);
    return answered;
}

unsigned long ping(struct fixture *fixture, const char *node, const char *host)
{
    return ping_for(fixture, node, host, WAIT_LIMIT_MS);
}

unsigned long ping_briefly(struct fixture *fixture, const char *node, const char *host)
{
    return ping_for(fixture, node, host, SILENCE_MS);
}
