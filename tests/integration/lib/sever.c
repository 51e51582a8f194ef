#include "tests/integration/lib/sever.h"

bool as_nobody;
char sever[512];
char test_directory[] = "/tmp/sever-run-XXXXXX";

/* ---- files ----------------------------------------------------------------------------------- */

const char *path_of(char *buffer, size_t size, const char *run, const char *name)
{
    snprintf(buffer, size, "%s/%s%s%s", test_directory, run, *name ? "/" : "", name);
    return buffer;
}

void write_experiment(const char *name, const char *top, const char *rest)
{
    char path[256];
    FILE *file = fopen(path_of(path, sizeof(path), name, ""), "w");
    assert_non_null(file);
    fprintf(file, "%s%s", top, rest);
    assert_int_equal(fclose(file), 0);
}

char *read_file(const char *run, const char *name)
{
    char path[256], buffer[8192];
    struct text text = {0};
    size_t n;
    FILE *file = fopen(path_of(path, sizeof(path), run, name), "r");
    if (!file)
        fail_msg("%s is missing", path);
    while ((n = fread(buffer, 1, sizeof(buffer), file)) > 0)
        text_append_bytes(&text, buffer, n);
    fclose(file);
    return text.data ? text.data : memory_copy_text("");
}

json_t *read_journal(const char *run)
{
    char *text = read_file(run, "journal.json");
    json_error_t error;
    json_t *journal = json_loads(text, JSON_REJECT_DUPLICATES, &error);
    if (!journal)
        fail_msg("journal.json:%d: %s", error.line, error.text);
    free(text);
    return journal;
}

size_t count_of(const char *text, const char *what)
{
    /* strstr would be quadratic under AddressSanitizer, which measures the text at each call. */
    size_t count = 0, length = strlen(what);
    for (const char *at = text; *at; at++)
        count += *at == *what && strncmp(at, what, length) == 0;
    return count;
}

/* ---- processes ------------------------------------------------------------------------------- */

size_t count_processes(const char *text)
{
    size_t count = 0;
    DIR *directory = opendir("/proc");
    assert_non_null(directory);
    for (struct dirent *entry; (entry = readdir(directory));) {
        char path[64], line[4096];
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9')
            continue;
        snprintf(path, sizeof(path), "/proc/%.20s/cmdline", entry->d_name);
        FILE *file = fopen(path, "r");
        if (!file)
            continue;
        size_t n = fread(line, 1, sizeof(line) - 1, file);
        fclose(file);
        line[n] = '\0';
        for (size_t i = 0; i < n; i++)
            line[i] = line[i] ? line[i] : ' ';
        count += strstr(line, text) != NULL;
    }
    closedir(directory);
    return count;
}

size_t await_processes(const char *run, bool (*enough)(size_t count))
{
    char path[256];
    uint64_t deadline_ns = monotonic_now_ns() + WAIT_LIMIT_S * NS_PER_S;
    size_t count;
    path_of(path, sizeof(path), run, "");
    while (!enough(count = count_processes(path)) && monotonic_now_ns() < deadline_ns)
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    return count;
}

static bool is_none(size_t count)
{
    return count == 0;
}

void expect_no_process(const char *run)
{
    assert_int_equal(await_processes(run, is_none), 0);
}

void start_program(struct child *child, const char *const words[])
{
    static const char *const nobody[] = {"setpriv", "--reuid=65534", "--regid=65534",
                                         "--clear-groups", "--pdeathsig=KILL"};
    const char *argv[64];
    size_t count = 0;
    for (size_t i = 0; as_nobody && i < sizeof(nobody) / sizeof(nobody[0]); i++)
        argv[count++] = nobody[i];
    for (size_t i = 0; words[i]; i++)
        argv[count++] = words[i];
    argv[count] = NULL;
    char search[1024], temporary[256];
    snprintf(search, sizeof(search), "PATH=%.*s:%s", (int)(strrchr(sever, '/') - sever), sever,
             getenv("PATH"));
    snprintf(temporary, sizeof(temporary), "TMPDIR=%s", test_directory);
    const char *environment[] = {search, temporary, NULL};
    child_start(child, argv, environment);
}

void start(struct child *child, const char *experiment, const char *run, const char *const more[])
{
    char file[256], out[256];
    const char *argv[16] = {sever, "run", path_of(file, sizeof(file), experiment, ""), "--out",
                            path_of(out, sizeof(out), run, "")};
    for (size_t i = 5; more && more[i - 5]; i++)
        argv[i] = more[i - 5];
    start_program(child, argv);
}

int run(const char *experiment, const char *name, const char *const more[], struct text *output)
{
    struct child child;
    start(&child, experiment, name, more);
    int code = child_finish(&child, output);
    char path[256];
    assert_int_equal(count_processes(path_of(path, sizeof(path), name, "")), 0);
    return code;
}

void expect_code(int code, int expected, const struct text *output)
{
    if (code == expected)
        return;
    fprintf(stderr, "%s\n", text_get(output)); /* fail_msg would truncate the output. */
    fail_msg("exit code %d instead of %d: its output is above", code, expected);
}

void expect_finish(struct child *child, int expected, const char *part)
{
    struct text output = {0};
    expect_code(child_finish(child, &output), expected, &output);
    if (!strstr(text_get(&output), part)) {
        fprintf(stderr, "%s\n", text_get(&output));
        fail_msg("'%s' is missing from the output above", part);
    }
    text_free(&output);
}

void await_line(struct child *child, const char *text)
{
    char line[1024];
    while (child_read_line(child, line, sizeof(line))) {
        if (strstr(line, text))
            return;
    }
    fail_msg("the story ended before it said: %s", text);
}

pid_t find_process(const char *run_name, const char *text)
{
    char command[512], line[64] = "";
    struct text output = {0};
    snprintf(command, sizeof(command), "%s.*%s/%s/", text, test_directory, run_name);
    child_needs("pgrep");
    const char *argv[] = {"pgrep", "-f", "-o", command, NULL};
    assert_int_equal(child_run(argv, NULL, NULL, &output), 0);
    snprintf(line, sizeof(line), "%s", text_get(&output));
    text_free(&output);
    return (pid_t)strtol(line, NULL, 10);
}

int sever_set_up(void **state)
{
    (void)state;
    files_find_built("bin/sever", sever, sizeof(sever));
    /* On a disk that other programs keep busy, a sync of etcd can outlast its election timeout. */
    setenv("ETCD_UNSAFE_NO_FSYNC", "true", 1);
    if (!files_begin(test_directory) || chmod(test_directory, 01777) != 0)
        return -1;
    return access(sever, X_OK);
}

char memory_directory[256];

void keep_in_memory(const char *directory)
{
    if (!files_are_kept() && unshare(CLONE_NEWNS) == 0 &&
        mount("none", "/", "none", MS_REC | MS_SLAVE, NULL) == 0 &&
        mount("tmpfs", directory, "tmpfs", 0, NULL) == 0)
        snprintf(memory_directory, sizeof(memory_directory), "%s", directory);
}

int sever_set_up_in_memory(void **state)
{
    int code = sever_set_up(state);
    if (code == 0)
        keep_in_memory(test_directory);
    return code;
}

int sever_tear_down(void **state)
{
    (void)state;
    if (memory_directory[0] && umount2(memory_directory, MNT_DETACH) != 0)
        return -1;
    return files_end(test_directory);
}

/* ---- users ---- */

void become_as_asked(void **state)
{
    static const char *const namespaces[] = {"unshare", "-Urn", "true", NULL};
    static const char *const network[] = {"unshare", "-n", "true", NULL};
    struct child child;
    as_nobody = *state != NULL;
    if (as_nobody && geteuid() != 0)
        skip_because("the other variant already runs as an ordinary user");
#ifdef __SANITIZE_THREAD__
    if (as_nobody || geteuid() != 0)
        skip_because("ThreadSanitizer's thread keeps a process out of a user namespace");
#endif
    start_program(&child, as_nobody || geteuid() != 0 ? namespaces : network);
    bool possible = child_finish(&child, NULL) == 0;
    const char *const reach[] = {"test", "-x", sever, NULL};
    start_program(&child, reach);
    if (child_finish(&child, NULL) != 0 || !possible)
        skip_because("this user cannot create a network namespace or reach the build");
}
