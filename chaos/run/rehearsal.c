#include "chaos/run/rehearsal.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"

#define DIRECTORY "rehearsal"

/* Only the child calls this, and it frees nothing before it exits. */
static int enter_directory(struct run_context *context, struct error *error)
{
    struct text path = {0};
    text_append(&path, "%s/" DIRECTORY, context->absolute);
    context->absolute = context->directory = path.data;
    if (mkdirat(context->directory_fd, DIRECTORY, 0755) < 0 ||
        (context->directory_fd = openat(context->directory_fd, DIRECTORY,
                                        O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) < 0)
        return error_set_at(error, -errno, path.data, "can't be created: %s", strerror(errno));
    return 0;
}

int rehearsal_run(struct run_context *context, int (*start)(void *argument, struct error *error),
                  void *argument, struct error *error)
{
    struct error *result =
        mmap(NULL, sizeof(*result), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (result == MAP_FAILED)
        return error_set(error, -errno, "can't map memory: %s", strerror(errno));
    error_set(result, -ECHILD, "the process that starts the cluster without faults has failed");
    event_log_print(&context->event_log, monotonic_now_ns(), EVENT_LOG_PROGRESS,
                    "checking that the cluster starts without faults");
    pid_t child = fork();
    if (child == 0) {
        struct error cause = {0};
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        context->experiment.startup_ns = 0;
        context->options.page_port = 0;
        int code = enter_directory(context, &cause);
        cause.code = code < 0 ? code : start(argument, &cause);
        *result = cause;
        _exit(0);
    }
    if (child > 0)
        (void)TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
    int code = result->code;
    if (code < 0)
        *error = *result;
    else if (file_tree_empty(context->directory_fd, DIRECTORY) == 0)
        unlinkat(context->directory_fd, DIRECTORY, AT_REMOVEDIR);
    munmap(result, sizeof(*result));
    return code;
}
