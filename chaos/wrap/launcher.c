/* Connects the launcher of `sever wrap` with the user, and reports how it has ended.
 *
 * A script starts with the cluster, and writes to a log. A shell or a test suite starts once the
 * cluster accepts faults, and gets the user's own streams. */
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/launcher.h"
#include "chaos/wrap/internal.h"
#include "chaos/wrap/shell.h"
#include "proxy/base/kernel.h"

enum { SIGNALLED = 128 }; /* A shell adds the number of a signal to this. */

int wrap_launcher_prepare(struct wrap *wrap, struct error *error)
{
    const struct experiment_localhost *section = wrap->run.experiment.cluster.localhost;
    if (section->is_shell || section->is_suite || !section->has_terminal)
        return 0;
    int terminal = wrap_terminal_open(wrap->run.directory_fd, WRAP_TERMINAL_SCRIPT,
                                      &wrap->localhost.terminal, error);
    if (terminal > 0)
        launcher_set_streams(wrap->cluster,
                             (struct launcher_streams){.input = terminal, .is_terminal = true});
    return terminal < 0 ? terminal : 0;
}

/* A stream that the user has redirected stays so. */
static int choose_stream(int own, int terminal)
{
    return terminal && isatty(own) ? terminal : own;
}

int wrap_launcher_start(struct wrap *wrap, struct error *error)
{
    const struct experiment_localhost *section = wrap->run.experiment.cluster.localhost;
    if (!section->is_shell && !section->is_suite)
        return 0;
    int terminal = wrap_terminal_open(wrap->run.directory_fd,
                                      section->is_shell ? WRAP_TERMINAL_SHELL : WRAP_TERMINAL_SUITE,
                                      &wrap->localhost.terminal, error);
    if (terminal < 0)
        return terminal;
    int input = fcntl(terminal ?: STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    struct launcher_streams streams = {.input = input < 0 ? 0 : input,
                                       .output = terminal ?: STDOUT_FILENO,
                                       .is_terminal = terminal != 0};
    if (section->is_suite) {
        streams.output = choose_stream(wrap->output_fd, terminal);
        streams.errors = choose_stream(STDERR_FILENO, terminal);
        if (section->has_terminal && !terminal)
            streams.input = 0; /* It gets a hidden terminal instead. */
    }
    launcher_set_streams(wrap->cluster, streams);
    int code = launcher_start(wrap->cluster, error);
    kernel_close(&input);
    return code;
}

void wrap_launcher_end(void *context)
{
    struct wrap *wrap = context;
    const struct experiment_localhost *section = wrap->run.experiment.cluster.localhost;
    struct wrap_localhost *own = &wrap->localhost;
    int status;
    if (!section)
        return;
    wrap_terminal_end_input(own->terminal);
    if (section->is_shell)
        wrap_shell_note(wrap->run.directory_fd, WRAP_SHELL_END);
    own->has_answers = wrap_terminal_has_answers(own->terminal);
    own->script_has_called = !section->is_shell && launcher_has_called(wrap->cluster);
    wrap_stop(wrap);
    if (discovery_launcher_runs(wrap->cluster, &status))
        status = SIGKILL;
    own->exit_status = WIFSIGNALED(status) ? SIGNALLED + WTERMSIG(status) : WEXITSTATUS(status);
}

bool wrap_launcher_warn_of_test(const struct wrap *wrap)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    if (!cluster->localhost)
        return false;
    if (wrap->localhost.has_answers)
        wrap_print_line("warning: ", "the test lacks your answers to the launcher: pass them in "
                                     "options, or through a pipe, in the test's 'launcher'");
    if (wrap->localhost.script_has_called)
        wrap_print_line("warning: ", "the launcher controls Sever itself, which it cannot do under "
                                     "sever run: to run it in CI, use sever wrap --until-exit");
    if (!cluster->localhost->is_shell)
        return false;
    struct text variables = {0};
    for (size_t i = 0; i < wrap->secrets.assigned.count; i++)
        text_append(&variables, ", %s%s", i ? "" : "with the values of ",
                    wrap->secrets.assigned.items[i]);
    wrap_print_line("", "The test contains the commands that you typed%s.", text_get(&variables));
    text_free(&variables);
    return true;
}
