/* Measures the speed and memory use of the history checkers.
 *
 *   histories logs FILE...
 *       Times only the check of each file, in this process.
 *   histories generated
 *       Does the same for generated histories that need a search or that fail.
 *   histories -n N program SEVER FILE
 *       Writes N operations of 100 clients on one register to FILE, with unique values,
 *       and times a whole run of `sever check`.
 *   histories verdicts SEVER DIRECTORY
 *       Runs `sever check` on each file that DIRECTORY/verdicts.tsv lists. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/check/check.h"
#include "chaos/check/kv/kv.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"
#include "tests/bench/lib/load.h"
#include "tests/lib/histories.h"
#include "tests/unit/chaos/check/lib_history.h"

enum { FILE_MAX = 1 << 30, ROUNDS = 5, CLIENTS = 100 };
#define TIMED_LEAST_NS UINT64_C(20000000)
#define TIMED_MOST_NS UINT64_C(2000000000) /* No round starts after this time. */
/* A check that exceeds this time or this total memory counts as unknown. */
#define TIME_MAX "10s"
enum { TIME_MAX_S = 10, MEMORY_MAX_MIB = 1024 };

/* ---- the check alone ---- */

struct input { /* Only one of the two histories has operations. */
    struct history registers;
    struct kv_history strings;
};

static enum check_verdict check_input(const struct input *input)
{
    struct check_linearizable result;
    struct kv_registers registers = {0};
    if (input->strings.count)
        check_kv(&input->strings, NULL, &registers, &result);
    else
        check_linearizable(&input->registers, NULL, &result);
    enum check_verdict verdict = result.verdict;
    kv_registers_free(&registers);
    check_linearizable_free(&result);
    return verdict;
}

/* Returns the best time of several rounds. A quick check gets more rounds. */
static double time_ms(const struct input *input, enum check_verdict *verdict)
{
    uint64_t least_ns = UINT64_MAX, spent_ns = 0;
    for (int round = 0; spent_ns < TIMED_LEAST_NS || (round < ROUNDS && spent_ns < TIMED_MOST_NS);
         round++) {
        uint64_t begin_ns = monotonic_now_ns();
        *verdict = check_input(input);
        uint64_t took_ns = monotonic_now_ns() - begin_ns;
        least_ns = took_ns < least_ns ? took_ns : least_ns;
        spent_ns += took_ns;
    }
    return (double)least_ns / 1e6;
}

static double time_file_ms(const char *path)
{
    struct text text = {0};
    struct error error = {0};
    struct input input = {0};
    enum check_verdict verdict;
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    int code = text_file_read(path, FILE_MAX, &text, &error);
    if (!code && kv_parse(text_get(&text), text.length, path, &input.strings, NULL) < 0)
        code = history_parse_jepsen(text_get(&text), text.length, path, &input.registers, &error);
    errno = 0;
    if (code)
        load_fail(error_text(&error, message, sizeof(message)));
    double took_ms = time_ms(&input, &verdict);
    history_free(&input.registers);
    kv_history_free(&input.strings);
    text_free(&text);
    return took_ms;
}

static int compare_times(const void *left, const void *right)
{
    double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}

static void time_logs(char **paths, size_t count)
{
    double *times = memory_allocate_zeroed(count, sizeof(*times)), all = 0;
    for (size_t i = 0; i < count; i++)
        all += times[i] = time_file_ms(paths[i]);
    qsort(times, count, sizeof(*times), compare_times);
    printf("files %zu\nmean_ms %.4f\nmedian_ms %.4f\nworst_ms %.4f\n", count, all / (double)count,
           times[count / 2], times[count - 1]);
    free(times);
}

/* `values` is the number of distinct values to write, or 0 to make each write unique. */
static struct history make_history(unsigned clients, unsigned operations, unsigned values)
{
    struct generator generator = {.clients = clients,
                                  .operations = operations,
                                  .values = values,
                                  .unknown_percent = 1,
                                  .cas_percent = 20,
                                  .read_percent = 50,
                                  .length_ns = 5000,
                                  .gap_ns = 500};
    struct history history = {0};
    generate(&generator, 1, &history);
    return history;
}

/* Makes the last read return the value of a read from the middle of the history. */
static void make_stale(struct history *history)
{
    size_t late = history->count - 1, early = history->count / 2;
    while (history->operations[late].function != HISTORY_READ)
        late--;
    while (history->operations[early].function != HISTORY_READ)
        early--;
    history->operations[late].value = history->operations[early].value;
}

static void time_generated(void)
{
    static const struct {
        const char *name;
        unsigned clients, operations, values;
        bool stale;
    } cases[] = {{"few_values_10_clients_ms", 10, 10000, 5, false},
                 {"few_values_30_clients_ms", 30, 10000, 5, false},
                 {"unique_values_ms", CLIENTS, 10000, 0, false},
                 {"stale_read_ms", CLIENTS, 10000, 0, true},
                 {"stale_read_of_million_ms", CLIENTS, 1000000, 0, true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum check_verdict verdict;
        struct input input = {
            .registers = make_history(cases[i].clients, cases[i].operations, cases[i].values)};
        if (cases[i].stale)
            make_stale(&input.registers);
        double took_ms = time_ms(&input, &verdict);
        errno = 0;
        if (verdict != (cases[i].stale ? CHECK_FAIL : CHECK_PASS))
            load_fail(cases[i].name);
        printf("%s %.3f\n", cases[i].name, took_ms);
        history_free(&input.registers);
    }
}

/* ---- the whole program ---- */

struct run {
    double wall_s, cpu_s, peak_mib;
    int code; /* the exit status, or -1 if a signal ended the program */
};

static pid_t start_child(void)
{
    pid_t child = fork();
    if (child == 0)
        prctl(PR_SET_PDEATHSIG, SIGKILL);
    return child;
}

/* A child's peak memory includes what it inherits, so large histories are generated in a separate
 * child. */
static struct run await_child(pid_t child, uint64_t begin_ns)
{
    struct rusage usage;
    int status;
    if (child < 0 || wait4(child, &status, 0, &usage) < 0)
        load_fail("child");
    return (struct run){.wall_s = (double)(monotonic_now_ns() - begin_ns) / 1e9,
                        .cpu_s = (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                                 (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6,
                        .peak_mib = (double)usage.ru_maxrss / 1024,
                        .code = WIFEXITED(status) ? WEXITSTATUS(status) : -1};
}

static struct run run_check(const char *sever, const char *file)
{
    uint64_t begin_ns = monotonic_now_ns();
    pid_t child = start_child();
    if (child == 0) {
        int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
        dup2(nowhere, STDOUT_FILENO);
        execl(sever, "sever", "check", "--time", TIME_MAX, file, (char *)NULL);
        _exit(127);
    }
    return await_child(child, begin_ns);
}

static void write_history(const char *path, unsigned operations)
{
    pid_t child = start_child();
    if (child == 0) {
        struct history history = make_history(CLIENTS, operations, 0);
        struct text text = {0};
        history_write(&history, &text);
        FILE *file = fopen(path, "w");
        if (!file || fwrite(text_get(&text), 1, text.length, file) != text.length || fclose(file))
            load_fail(path);
        _exit(0);
    }
    errno = 0;
    if (await_child(child, 0).code != 0)
        load_fail("no history was made");
}

static void time_program(const char *sever, const char *path, unsigned operations)
{
    if (access(path, F_OK) != 0)
        write_history(path, operations);
    struct run run = run_check(sever, path);
    errno = 0;
    if (run.code != 0)
        load_fail("the history doesn't pass");
    printf("wall_s %.4f\ncpu_s %.4f\npeak_mib %.1f\n", run.wall_s, run.cpu_s, run.peak_mib);
}

/* ---- many files ---- */

struct tally {
    size_t files, unknown, differing;
    double slowest_s, peak_mib;
};

static void check_listed_file(const char *sever, const char *path, const char *expected,
                              struct tally *tally)
{
    struct run run = run_check(sever, path);
    bool late = run.wall_s > TIME_MAX_S || run.peak_mib > MEMORY_MAX_MIB;
    const char *verdict = run.code == 0 ? "pass" : run.code == 1 ? "fail" : "unknown";
    errno = 0;
    if (run.code != 0 && run.code != 1 && run.code != 3)
        load_fail(path);
    tally->files++;
    tally->unknown += late || run.code == 3;
    tally->differing += run.code != 3 && strcmp(verdict, expected) != 0;
    tally->slowest_s = run.wall_s > tally->slowest_s ? run.wall_s : tally->slowest_s;
    tally->peak_mib = run.peak_mib > tally->peak_mib ? run.peak_mib : tally->peak_mib;
    if (late || strcmp(verdict, expected) != 0)
        fprintf(stderr, "%s: %s, not %s, in %.1f s and %.0f MiB\n", path, verdict, expected,
                run.wall_s, run.peak_mib);
}

/* Each line has tab-separated fields, with the file first and its verdict last. Files with the
 * verdict "unknown" have no acknowledged operation, and are not counted. */
static void check_directory(const char *sever, const char *directory)
{
    struct tally tally = {0};
    char path[4096], line[1024];
    snprintf(path, sizeof(path), "%s/verdicts.tsv", directory);
    FILE *list = fopen(path, "r");
    if (!list)
        load_fail(path);
    while (fgets(line, sizeof(line), list)) {
        line[strcspn(line, "\r\n")] = '\0';
        const char *verdict = strrchr(line, '\t');
        if (!verdict || strcmp(verdict + 1, "unknown") == 0)
            continue;
        snprintf(path, sizeof(path), "%s/%.*s", directory, (int)strcspn(line, "\t"), line);
        check_listed_file(sever, path, verdict + 1, &tally);
    }
    fclose(list);
    printf("files %zu\nunknown %zu\ndiffering %zu\nslowest_s %.3f\npeak_mib %.1f\n", tally.files,
           tally.unknown, tally.differing, tally.slowest_s, tally.peak_mib);
}

int main(int argc, char **argv)
{
    struct load_options options = {.count = 10000};
    load_options_parse(argc, argv, &options);
    char **arguments = argv + optind + 1;
    int count = argc - optind - 1;
    const char *what = count >= 0 ? argv[optind] : "";
    if (strcmp(what, "logs") == 0 && count > 0)
        time_logs(arguments, (size_t)count);
    else if (strcmp(what, "generated") == 0 && count == 0)
        time_generated();
    else if (strcmp(what, "program") == 0 && count == 2)
        time_program(arguments[0], arguments[1], options.count);
    else if (strcmp(what, "verdicts") == 0 && count == 2)
        check_directory(arguments[0], arguments[1]);
    else
        load_fail("which histories? See the head of histories.c");
    return 0;
}
