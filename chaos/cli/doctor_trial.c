/* Theory of operation. One experiment tries all features, through an ordinary `sever run`. Only if
 * it fails is each feature tried alone, to find out which one is to blame. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cli/doctor.h"
#include "chaos/process/process.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

#define SELF "/proc/self/exe"
enum feature { LAB, DISK, CLOCK, FEATURES };

static const struct trial {
    const char *name, *task;
    const char *needs[2]; /* the checks of severd without which it cannot work */
    const char *found, *means, *lacking;
} trials[FEATURES] = {
    [LAB] = {DOCTOR_LAB_TRIAL,
             "connect",
             {NULL},
             "one node connected to another",
             "experiments can run in a lab",
             "experiments cannot run in a lab"},
    [DISK] = {"disk trial",
              "sync",
              {"disk faults"},
              "a node synced a file on its disk",
              "nodes can have disks with faults",
              "power loss and disk faults do not work"},
    [CLOCK] = {"clock trial",
               "clock",
               {"clock library", "replaced vDSO"},
               "a static child read the shifted time",
               "clock skew reaches a node's children",
               "static and Go programs keep the true time"},
};

static json_t *describe_command(const char *task)
{
    char self[PATH_MAX];
    return json_pack("[s, s, s, s]", realpath(SELF, self) ?: "sever", DOCTOR_NODE_COMMAND, task,
                     "{dir}");
}

static json_t *describe_experiment(unsigned features)
{
    json_t *timeline = json_array();
    if (features >> CLOCK & 1)
        json_array_append_new(timeline, json_pack("{s:s, s:s}", "at", "0s", "clock", "n1 +1h"));
    for (enum feature i = LAB; i < FEATURES; i++)
        if (features >> i & 1)
            json_array_append_new(timeline,
                                  json_pack("{s:s, s:{s:s, s:o}}", "at", "end", "check", "node",
                                            "n1", "command", describe_command(trials[i].task)));
    json_t *cluster = json_pack("{s:s, s:i, s:o, s:{s:i}, s:o*}", "network", "lab", "nodes", 2,
                                "command", describe_command("serve"), "ports", "client",
                                DOCTOR_PORT, "disk", features >> DISK & 1 ? json_object() : NULL);
    return json_pack("{s:s, s:s, s:o, s:o, s:[s]}", "name", "doctor", "duration", "100ms",
                     "cluster", cluster, "timeline", timeline, "expect", "checks pass");
}

static _Noreturn void execute_run(int directory, int output, unsigned features,
                                  const sigset_t *mask)
{
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    sigprocmask(SIG_SETMASK, mask, NULL);
    if (null >= 0 && dup2(output, STDOUT_FILENO) >= 0 && dup2(null, STDERR_FILENO) >= 0 &&
        fchdir(directory) == 0 &&
        json_dump_file(describe_experiment(features), "trial.yaml", 0) == 0)
        execl(SELF, "sever", "run", "trial.yaml", "--json", "--out", "out", (char *)NULL);
    _exit(EXIT_FAILURE);
}

static void explain_failure(const json_t *result, int status, struct text *why)
{
    char ending[64];
    const json_t *steps = json_object_get(json_object_get(result, "details"), "blocking_steps");
    const json_t *expectation = json_array_get(json_object_get(result, "expectations"), 0);
    const char *reason = json_string_value(json_object_get(result, "obstacle"));
    reason = reason ?: json_string_value(json_array_get(steps, 0));
    reason = reason ?: json_string_value(json_object_get(expectation, "summary"));
    if (reason)
        text_append(why, "%s", reason);
    else
        text_append(why, "sever run gave no result (%s)",
                    process_describe_status(status, ending, sizeof(ending)));
}

static void run_in(int directory, unsigned features, const sigset_t *mask, struct text *why)
{
    int status = 0, output = openat(directory, "result.json", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    pid_t child = output < 0 ? -1 : fork();
    if (child == 0)
        execute_run(directory, output, features, mask);
    if (child < 0 || waitpid(child, &status, 0) < 0) {
        text_append(why, "cannot start sever run: %s", strerror(errno));
    } else if (status != 0) {
        json_t *result = lseek(output, 0, SEEK_SET) == 0 ? json_loadfd(output, 0, NULL) : NULL;
        explain_failure(result, status, why);
        json_decref(result);
    }
    kernel_close(&output);
}

/* A container whose files are read-only still has /dev/shm. */
static int make_directory(char path[PATH_MAX])
{
    const char *parents[] = {getenv("TMPDIR"), "/tmp", "/dev/shm"};
    for (size_t i = 0; i < sizeof(parents) / sizeof(parents[0]); i++) {
        if (!parents[i] || !parents[i][0])
            continue;
        snprintf(path, PATH_MAX, "%s/sever-doctor-XXXXXX", parents[i]);
        if (mkdtemp(path))
            return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    return -1;
}

/* Sets `why` to the reason for a failure. Ctrl-C stops the run at once, and stops this process once
 * the files are removed. */
static bool try_features(unsigned features, struct text *why)
{
    char path[PATH_MAX];
    sigset_t ending, before;
    sigemptyset(&ending);
    sigaddset(&ending, SIGINT);
    sigaddset(&ending, SIGTERM);
    sigprocmask(SIG_BLOCK, &ending, &before);
    text_clear(why);
    int directory = make_directory(path);
    if (directory < 0) {
        text_append(why, "cannot create a temporary directory: %s", strerror(errno));
    } else {
        run_in(directory, features, &before, why);
        (void)file_tree_empty(directory, ".");
        close(directory);
        rmdir(path);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return why->length == 0;
}

static bool is_missing(const json_t *checks, const char *name)
{
    for (size_t i = 0; name && i < json_array_size(checks); i++)
        if (strcmp(json_text_at(json_array_get(checks, i), "name"), name) == 0)
            return !json_is_true(json_object_get(json_array_get(checks, i), "ok"));
    return false;
}

void doctor_add_trials(json_t *checks)
{
    struct text why = {0};
    unsigned features = 0;
    for (enum feature i = LAB; i < FEATURES; i++)
        if (!is_missing(checks, trials[i].needs[0]) && !is_missing(checks, trials[i].needs[1]))
            features |= 1U << i;
    bool all_work = try_features(features, &why);
    for (enum feature i = LAB; i < FEATURES && !is_missing(checks, DOCTOR_LAB_TRIAL); i++) {
        if (!(features >> i & 1))
            continue;
        bool works = all_work || try_features(1U << i, &why);
        json_array_append_new(checks,
                              json_pack("{s:s, s:b, s:b, s:s, s:s, s:s}", "name", trials[i].name,
                                        "ok", works, "needed", false, "found",
                                        works ? trials[i].found : "a short experiment failed",
                                        "means", works ? trials[i].means : trials[i].lacking,
                                        "advice", text_get(&why)));
    }
    text_free(&why);
}
