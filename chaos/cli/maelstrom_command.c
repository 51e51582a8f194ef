/* `sever maelstrom` tests nodes that were written for Maelstrom. It has Maelstrom's command line
 * and exit codes. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/maelstrom/live/live.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/random.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

enum { SEEDS = 1000000 }; /* Random seeds stay below this, so that they are easy to type. */

struct attempt {
    struct maelstrom *test;
    enum maelstrom_verdict verdict;
    int directory_fd;
    char *shown, *absolute; /* its path */
    int logs;               /* the descriptor of node-logs */
    struct text log_tail;
};

static void print_usage(FILE *out)
{
    struct text options = {0}, list = {0}, faults = {0};
    maelstrom_options_help(&options);
    maelstrom_options_list_faults(&list);
    text_append_wrapped(&faults, text_get(&list), 11, 90);
    fprintf(out,
            "usage: sever maelstrom test -w WORKLOAD --bin FILE [OPTION]... [-- ARGUMENT...]\n"
            "       sever maelstrom serve\n\n"
            "Tests nodes that speak Maelstrom's protocol: JSON lines on standard input and "
            "output.\n"
            "The serve command writes the results to an HTML file and opens it in a browser.\n\n"
            "Example: sever maelstrom test -w echo --bin ./node.py --time-limit 10\n\n%s\n"
            "workloads: echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, kafka,\n"
            "           txn-list-append, txn-rw-register\n"
            "faults:    partition, one-way, kill, pause, random, and these, with their default "
            "values:\n"
            "           %s"
            "exit:      0 valid, 1 invalid, 2 unknown, 254 bad arguments, 255 crashed\n"
            "See MAELSTROM.md for the manual.\n",
            text_get(&options), text_get(&faults));
    text_free(&list);
    text_free(&faults);
    text_free(&options);
}

static void print_log(void *context, const char *line)
{
    (void)context;
    if (signals_count() == 0) /* a full pipe must not keep the nodes alive */
        terminal_print_line(stderr, "%s", line);
}

static void print_progress(void *context, double seconds)
{
    (void)context;
    fprintf(stderr, "still checking the history after %.0f s\n", seconds);
}

static void *check_results(void *argument)
{
    struct attempt *attempt = argument;
    attempt->verdict = maelstrom_check(attempt->test);
    return NULL;
}

/* Writes a result file. A failure is reported but does not change the verdict. */
static void save(const struct attempt *attempt, const char *name,
                 void (*make)(const struct maelstrom *test, struct text *out))
{
    struct text content = {0};
    make(attempt->test, &content);
    if (content.length > 0) {
        int fd = openat(attempt->directory_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
        FILE *file = fd < 0 ? NULL : memory_must(fdopen(fd, "w"));
        bool written = file && fwrite(content.data, content.length, 1, file) == 1;
        if ((file && fclose(file) != 0) || !written) {
            terminal_print_line(stderr, "sever: can't write %s/%s: %s", attempt->shown, name,
                                strerror(errno));
            if (file) /* a part of it could be mistaken for the whole */
                unlinkat(attempt->directory_fd, name, 0);
        }
    }
    text_free(&content);
}

static void print_results(const struct attempt *attempt, const struct maelstrom_options *options)
{
    FILE *people = options->json ? stderr : stdout;
    struct text out = {0};
    (options->json ? maelstrom_write_json : maelstrom_write_screen)(attempt->test, &out);
    fputs("\n", stderr);
    fputs(text_get(&out), stdout);
    text_clear(&out);
    plain_append(&out, text_get(&attempt->log_tail), attempt->log_tail.length, PLAIN_LINES);
    if (out.length)
        fprintf(people, "\nthe last lines of its standard error:\n%s", text_get(&out));
    fputs("\n", people);
    terminal_print_line(people, "logs, messages and results are in %s", attempt->shown);
    if (attempt->verdict != MAELSTROM_VALID)
        fprintf(people, "to reproduce the faults and requests, add --seed %" PRIu64 "\n",
                options->seed);
    fflush(stdout);
    text_free(&out);
}

static void play(struct attempt *attempt, struct maelstrom_live_setup setup)
{
    struct text logs = {0};
    atomic_bool never = false;
    text_append(&logs, "%s/node-logs", attempt->absolute);
    setup.logs = text_get(&logs);
    setup.logs_fd = attempt->logs;
    signals_catch(true);
    attempt->test = maelstrom_live_run(&setup, &attempt->log_tail);
    signals_catch(false);
    if (!command_run_bounded(check_results, attempt, &never, 0, print_progress, NULL))
        check_results(attempt);
    save(attempt, "results.txt", maelstrom_write_screen);
    save(attempt, "results.json", maelstrom_write_json);
    save(attempt, "operations.jsonl", maelstrom_write_operations);
    save(attempt, "messages.txt", maelstrom_write_messages);
    save(attempt, "history.jsonl", maelstrom_write_history);
    print_results(attempt, setup.options);
    maelstrom_destroy(attempt->test);
    text_free(&logs);
}

/* Returns the descriptor of the new directory, or -errno. */
[[nodiscard]]
static int make_logs_directory(const struct attempt *attempt, struct error *error)
{
    if (mkdirat(attempt->directory_fd, "node-logs", 0755) < 0)
        return error_set(error, -errno, "%s/node-logs: %s", attempt->shown, strerror(errno));
    return safe_path_open_directory(attempt->directory_fd, "node-logs", error);
}

/* `number` counts from 1. Later runs write to subdirectories of --out. */
static enum maelstrom_verdict run_once(const struct maelstrom_live_setup *setup, size_t number)
{
    const struct maelstrom_options *options = setup->options;
    struct attempt attempt = {.verdict = MAELSTROM_BAD_ARGUMENTS, .logs = -1};
    struct text name = {0};
    struct error error;
    if (!options->out)
        text_append(&name, "maelstrom-%" PRIu64, options->seed);
    else if (number > 1)
        text_append(&name, "%s/%zu", options->out, number);
    attempt.directory_fd =
        directory_make(options->out && number > 1 ? text_get(&name) : options->out, text_get(&name),
                       &attempt.shown, &attempt.absolute, &error);
    if (attempt.directory_fd >= 0)
        attempt.logs = make_logs_directory(&attempt, &error);
    if (attempt.logs < 0)
        terminal_print_error(&error);
    else
        play(&attempt, *setup);
    if (attempt.logs >= 0)
        close(attempt.logs);
    if (attempt.directory_fd >= 0)
        close(attempt.directory_fd);
    free(attempt.shown);
    free(attempt.absolute);
    text_free(&attempt.log_tail);
    text_free(&name);
    return attempt.verdict;
}

/* As in Maelstrom, a bare name means a file in the current directory. Otherwise it is looked up as
 * a command. Symbolic links are kept, because a program may depend on its invoked name. */
[[nodiscard]]
static char *find_program(const char *name, struct error *error)
{
    struct text path = {0};
    struct stat file;
    bool there = stat(name, &file) == 0 && S_ISREG(file.st_mode);
    if (!there && strchr(name, ' ')) {
        error_set_at(
            error, -ENOENT, name,
            "there is no such file; put arguments last, as in --bin python3 -- /path/node.py");
        return NULL;
    }
    if (!there && !strchr(name, '/'))
        return process_find_program(name, error);
    if (!there || access(name, X_OK) < 0) {
        error_set_at(error, -EACCES, name, "%s",
                     there ? "is not executable: run chmod +x on it" : "there is no such file");
        return NULL;
    }
    char *here = name[0] == '/' ? NULL : getcwd(NULL, 0);
    text_append(&path, "%s%s%s", here ? here : "", here ? "/" : "", name);
    free(here);
    return path.data;
}

static enum maelstrom_verdict run_all(struct maelstrom_options *options, char *program)
{
    struct error error;
    enum maelstrom_verdict verdict = MAELSTROM_VALID;
    char **arguments = memory_allocate_zeroed(options->argument_count + 2, sizeof(*arguments));
    struct maelstrom_live_setup setup = {.options = options,
                                         .arguments = arguments,
                                         .stop_fd = signals_open(&error),
                                         .log = print_log};
    arguments[0] = program;
    memcpy(arguments + 1, options->arguments, options->argument_count * sizeof(*arguments));
    if (setup.stop_fd < 0 || process_init(-1, &error) < 0) {
        terminal_print_error(&error);
        verdict = MAELSTROM_CRASHED;
    }
    if (!options->seeded)
        options->seed = random_mix((uint64_t)wall_now_ns()) % SEEDS;
    for (size_t i = 1; i <= options->test_count && verdict == MAELSTROM_VALID; i++, options->seed++)
        verdict = run_once(&setup, i);
    free(arguments);
    signals_die();
    signals_close();
    bool untold = terminal_end_output(VERDICT_PASS) != VERDICT_PASS;
    return untold && verdict == MAELSTROM_VALID ? MAELSTROM_CRASHED : verdict;
}

static int serve(void)
{
    struct error error = {0};
    if (cli_maelstrom_serve(&error) < 0) {
        terminal_print_error(&error);
        return MAELSTROM_CRASHED;
    }
    return terminal_end_output(VERDICT_PASS) == VERDICT_PASS ? 0 : MAELSTROM_CRASHED;
}

int cli_maelstrom(int argc, char **argv)
{
    struct maelstrom_options options;
    struct error error;
    if (argc == 2 && strcmp(argv[1], "serve") == 0)
        return serve();
    if (argc < 2 || strcmp(argv[1], "test") != 0) {
        bool asked = argc > 1 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0);
        if (argc > 1 && !asked)
            terminal_print_line(stderr,
                                "sever: maelstrom does not accept %s: the commands are test and "
                                "serve, and serve has no options",
                                argv[argc > 2 && strcmp(argv[1], "serve") == 0 ? 2 : 1]);
        else
            print_usage(asked ? stdout : stderr);
        return asked ? 0 : MAELSTROM_BAD_ARGUMENTS;
    }
    int code = maelstrom_options_parse(argc - 2, argv + 2, text_file_read, &options, &error);
    char *program = code < 0 || options.help ? NULL : find_program(options.bin, &error);
    if (program) {
        code = (int)run_all(&options, program);
    } else if (code == 0 && options.help) {
        print_usage(stdout);
    } else {
        terminal_print_error(&error);
        code = MAELSTROM_BAD_ARGUMENTS;
    }
    free(program);
    maelstrom_options_free(&options);
    return code;
}
