/* The program `sever` runs chaos experiments and checks histories. This file selects the
 * subcommand. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/doctor.h"
#include "chaos/cli/manual_topics.h"
#include "chaos/cli/step_list.h"
#include "chaos/cli/topics.h"
#include "chaos/cluster/credentials.h"
#include "chaos/debug/agent.h"
#include "chaos/debug/export.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/external/answer.h"
#include "chaos/report/report.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/pod/kubernetes.h"
#include "chaos/terminal/terminal.h"
#include "chaos/virtual/guest.h"
#include "chaos/virtual/layout.h"
#include "proxy/base/kernel.h"
#include "proxy/base/version.h"
#include "proxy/wire/token.h"

[[nodiscard]]
static int run_help(int argc, char **argv);

static const struct subcommand {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *what;
    const char *heading; /* begins a group of commands in the help */
} subcommands[] = {
    {"try", cli_try, "see what your cluster does when its cables are cut",
     "Start with your own programs"},
    {"wrap", cli_wrap, "start any cluster, so that you can inject faults by hand", NULL},
    {"with", cli_with, "run your own tests with faults between them and their services", NULL},
    {"init", cli_init, "write a first experiment for your own cluster", NULL},
    {"run", cli_run, "run an experiment: start a cluster, inject faults, check the results",
     "Run experiments"},
    {"test", cli_test, "run all experiments in files and directories, with one verdict", NULL},
    {"sim", cli_run, "run an experiment in a fast, deterministic simulation", NULL},
    {"validate", cli_validate, "check experiments and their programs without starting anything",
     NULL},
    {"shrink", cli_shrink, "reduce a failed run to a small experiment that reproduces it",
     "Examine the results"},
    {"debug", cli_debug, "examine a run in virtual time at any moment, with a shell or gdb", NULL},
    {"report", cli_report, "merge the parts of a search, or rebuild a run's report", NULL},
    {"diff", cli_diff, "compare two tries or runs", NULL},
    {"check", cli_check, "check recorded histories against a consistency model", NULL},
    {"lesson", cli_lesson, "learn about network partitions from guided experiments",
     "Learn about distributed systems"},
    {"page", cli_page, "open the simulator in a browser", NULL},
    {"maelstrom", cli_maelstrom, "test nodes that were written for Maelstrom", NULL},
    {"doctor", cli_doctor, "report which features this machine allows",
     "Check this machine and get help"},
    {"images", cli_images, "list or clear the cache of container images", NULL},
    {"help", run_help, "explain a command, a step or an expectation, or search the manual", NULL},
};
enum { SUBCOMMANDS = sizeof(subcommands) / sizeof(subcommands[0]) };

static void print_usage(FILE *out)
{
    fprintf(out, "usage: sever COMMAND ...\n");
    for (size_t i = 0; i < SUBCOMMANDS; i++) {
        if (subcommands[i].heading)
            fprintf(out, "\n%s:\n", subcommands[i].heading);
        fprintf(out, "  %-9s  %s\n", subcommands[i].name, subcommands[i].what);
    }
    fprintf(out, "\n"
                 "To begin, give Sever your cluster's start script: sever try -- ./start.sh\n\n"
                 "`sever help COMMAND` lists a command's options. `sever help steps` and\n"
                 "`sever help expectations` list what an experiment can do and check.\n"
                 "`sever help WORDS` searches the manual, and sever(1) says where it is.\n\n"
                 "exit status: 0 pass, 1 fail, 2 cannot run, 3 unknown\n");
}

static bool belongs_to_severctl(const char *word)
{
    static const char *const of_severctl[] = {"status",    "cut",   "split", "isolate",
                                              "partition", "heal",  "delay", "latency",
                                              "loss",      "clock", "lab",   "adopt"};
    for (size_t i = 0; i < sizeof(of_severctl) / sizeof(of_severctl[0]); i++) {
        if (strcmp(word, of_severctl[i]) == 0)
            return true;
    }
    return false;
}

/* Returns what to write instead of an unknown command. */
static const char *advice_for(const char *word)
{
    const char *extension = strrchr(word, '.');
    if (extension && (strcmp(extension, ".yaml") == 0 || strcmp(extension, ".yml") == 0))
        return "to run an experiment, write sever run FILE";
    return belongs_to_severctl(word) ? "it is a command of severctl"
                                     : "sever --help lists the commands";
}

/* Recognizes words such as "limit bandwidth", which only happen to begin with the name of a step or
 * a command. Real arguments have digits or punctuation, as in "limit n1 n2 1MiB". */
static bool is_phrase(const char *first_word, const char *topic)
{
    bool begins_with_name = topics_has_step(first_word);
    for (size_t i = 0; i < SUBCOMMANDS; i++)
        begins_with_name |= strcmp(first_word, subcommands[i].name) == 0;
    return begins_with_name && strchr(topic, ' ') && !strpbrk(topic, "0123456789>/.");
}

/* Scripts and the shell's completion get only the names of the steps. */
static bool print_topic(const char *topic)
{
    if (strcmp(topic, "steps") == 0 && terminal_is_interactive(stdout)) {
        step_list_print();
        return true;
    }
    if (topics_print(topic) || manual_print(topic))
        return true;
    if (!manual_search(topic))
        return false;
    if (belongs_to_severctl(topic))
        printf("For the command of the same name, see `severctl help %s`.\n", topic);
    return true;
}

static int explain(char *first_word, const char *topic)
{
    const char *names[SUBCOMMANDS];
    if (is_phrase(first_word, topic) && manual_search(topic))
        return (int)terminal_end_output(VERDICT_PASS);
    for (size_t i = 0; i < SUBCOMMANDS; i++) {
        names[i] = subcommands[i].name;
        if (strcmp(first_word, names[i]) != 0)
            continue;
        char option[] = "--help";
        int code = subcommands[i].run(2, (char *[]){first_word, option, NULL});
        if (topics_has_step(first_word))
            printf("\nFor the step of the same name, see `sever help step %s`.\n", first_word);
        return code;
    }
    if (print_topic(topic))
        return (int)terminal_end_output(VERDICT_PASS);
    const char *nearest = topics_nearest(topic, names, SUBCOMMANDS) ?: manual_nearest(topic);
    if (nearest)
        terminal_print_line(stderr, "sever: there is no help on '%s'; did you mean '%s'?", topic,
                            nearest);
    else
        terminal_print_line(stderr,
                            "sever: there is no help on '%s': see sever help, sever help steps or "
                            "sever help expectations",
                            topic);
    return VERDICT_CANNOT_RUN;
}

static int run_help(int argc, char **argv)
{
    static const struct command_line line = {
        .usage =
            "usage: sever help [COMMAND | [step] KEY | [expectation] NAME]\n"
            "       sever help steps | expectations\n"
            "       sever help WORDS... | PAGE[#SECTION]\n\n"
            "Explains a command, a step of a timeline or an expectation. The second form lists\n"
            "the steps or the expectations. The third searches the manual, or prints a part of "
            "it.\n",
        .example = "sever help no node crashes",
        .notes = "exit status: 0 success, 2 unknown topic\n",
        .maximum = SIZE_MAX};
    struct option_words words;
    struct error error;
    struct text topic = {0}, first_word = {0};
    int code = command_parse(&line, argc, argv, NULL, &words, &error);
    if (code)
        return command_stop(&line, code, &error);
    for (size_t i = 0; i < words.operand_count; i++)
        text_append(&topic, "%s%s", i ? " " : "", words.operands[i]);
    text_append_bytes(&first_word, text_get(&topic), strcspn(text_get(&topic), " "));
    if (first_word.length)
        code = explain(first_word.data, text_get(&topic));
    else
        print_usage(stdout);
    text_free(&first_word);
    text_free(&topic);
    return code;
}

/* With fewer descriptors, a command would fail anywhere, and without a useful message. */
static bool has_enough_descriptors(void)
{
    enum { DESCRIPTORS_MIN = 128 };
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= DESCRIPTORS_MIN)
        return true;
    terminal_print_line(stderr,
                        "sever: the limit on open files is %llu, but Sever needs at least %d: "
                        "raise it, as with 'ulimit -n 1024'",
                        (unsigned long long)limit.rlim_cur, DESCRIPTORS_MIN);
    return false;
}

int main(int argc, char **argv)
{
    /* Remove the token, so that the system under test cannot control a severd. `sever wrap` keeps
     * it until it has passed it to its own severd, and `sever with --add` needs it. */
    if (argc < 2 || (strcmp(argv[1], "wrap") != 0 && strcmp(argv[1], "with") != 0))
        wire_token_forget();
    kernel_let_libc_fall_back();
    if (argc < 2) {
        print_usage(stderr);
        return VERDICT_CANNOT_RUN;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0) {
        print_usage(stdout);
        return 0;
    }
    if (strcmp(argv[1], ANSWER_COMMAND) == 0)
        return answer_main();
    if (strcmp(argv[1], KUBERNETES_POD_COMMAND) == 0)
        return run_kubernetes_pod_main();
    if (strcmp(argv[1], GUEST_INIT_COMMAND) == 0)
        return guest_init_main(argv[2]);
    if (strcmp(argv[1], GUEST_RUN_COMMAND) == 0)
        return run_guest_main();
    if (strcmp(argv[1], AGENT_COMMAND) == 0)
        return agent_main();
    if (strcmp(argv[1], EXPORT_COMMAND) == 0 && argc == 4)
        return export_files_main(argv[2], argv[3]);
    if (strcmp(argv[1], DOCTOR_NODE_COMMAND) == 0 && argc == 4)
        return doctor_node_main(argv[2], argv[3]);
    driver_take_login();
    if (strcmp(argv[1], "--version") == 0) {
        printf("sever %s\n", version_with_commit);
        return 0;
    }
    for (size_t i = 0; i < SUBCOMMANDS; i++) {
        if (strcmp(argv[1], subcommands[i].name) != 0)
            continue;
        if (!has_enough_descriptors())
            return VERDICT_CANNOT_RUN;
        if (subcommands[i].run != run_help)
            credentials_learn_invocation(argv + 2);
        return subcommands[i].run(argc - 1, argv + 1);
    }
    terminal_print_line(stderr, "sever: unknown command %s: %s", argv[1], advice_for(argv[1]));
    return VERDICT_CANNOT_RUN;
}
