#include "chaos/image/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/process.h"
#include "proxy/base/foreign_json.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

enum { QUICK_S = 30, GRACE_MS = 2000, QUOTED_BYTES = 360 };

bool image_tool_is_installed(const char *name)
{
    char *path = process_find_program(name, NULL);
    bool is_found = path != NULL;
    free(path);
    return is_found;
}

static _Noreturn void execute(const char *path, const struct image_tool *tool, int output, int log)
{
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    umask(022);
    for (size_t i = 0; i < sizeof(tool->enables) / sizeof(tool->enables[0]); i++)
        if (tool->enables[i])
            setenv(tool->enables[i], "1", 0);
    if (dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), 0) >= 0 && dup2(output, 1) >= 0 &&
        dup2(log, 2) >= 0 && (!tool->directory || chdir(tool->directory) == 0))
        execv(path, (char *const *)(uintptr_t)tool->words);
    dprintf(log, "%s\n", strerror(errno));
    _exit(127);
}

static void read_all(int fd, struct text *out)
{
    char bytes[16384];
    off_t at = 0;
    for (ssize_t count; (count = pread(fd, bytes, sizeof(bytes), at)) > 0; at += count)
        text_append_bytes(out, bytes, (size_t)count);
    while (out->length && out->data[out->length - 1] == '\n')
        out->data[--out->length] = '\0';
}

/* These programs state the cause at the end of a long line, so the end is what is quoted. */
[[nodiscard]]
static int explain(const struct image_tool *tool, int status, int log, struct error *error)
{
    struct text messages = {0};
    char ending[64];
    read_all(log, &messages);
    char *all = plain_copy(text_get(&messages), PLAIN_LINES), *line = strrchr(all, '\n');
    line = line ? line + 1 : all;
    while (strlen(line) > QUOTED_BYTES && strchr(line, ' '))
        line = strchr(line, ' ') + 1;
    if (tool->may_print_secrets)
        fprintf(stderr, "%s\n", all);
    error_set(error, -ECHILD, "%s failed while %s: %s", tool->words[0], tool->activity,
              *line && !tool->may_print_secrets
                  ? line
                  : process_describe_status(status, ending, sizeof(ending)));
    free(all);
    text_free(&messages);
    return -ECHILD;
}

[[nodiscard]]
static int await(struct image_progress *progress, const struct image_tool *tool, pid_t pid, int log,
                 struct error *error)
{
    uint64_t deadline_ns = tool->is_quick ? monotonic_now_ns() + QUICK_S * NS_PER_S : UINT64_MAX;
    int code = 0, status = -1, pidfd = kernel_open_process(pid);
    do {
        code = image_progress_wait(progress, tool->activity, pidfd,
                                   tool->may_print_secrets ? -1 : log, error);
        if (code == 0 && monotonic_now_ns() > deadline_ns)
            code = error_set(error, -ETIMEDOUT,
                             "%s did not respond within %d s; restart it, or choose another tool "
                             "with SEVER_IMAGE_TOOL",
                             tool->words[0], QUICK_S);
    } while (code == 0 && waitpid(pid, &status, WNOHANG) == 0);
    if (code < 0) {
        kill(pid, SIGTERM);
        poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, GRACE_MS);
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
    }
    kernel_close(&pidfd);
    return code < 0 || status == 0 ? code : explain(tool, status, log, error);
}

[[nodiscard]]
static int read_json(const struct image_tool *tool, int output, struct error *error)
{
    struct text text = {0};
    read_all(output, &text);
    if (text.data)
        foreign_json_normalize(text.data);
    *tool->json = json_loads(text_get(&text), 0, NULL);
    text_free(&text);
    return *tool->json ? 0
                       : error_set(error, -EPROTO, "%s did not print valid JSON while %s",
                                   tool->words[0], tool->activity);
}

int image_tool_run(struct image_progress *progress, struct image_tool tool, struct error *error)
{
    char *path = process_find_program(tool.words[0], error);
    if (!path)
        return -ENOENT;
    int log = memfd_create("log", MFD_CLOEXEC);
    int output = tool.output_path ? open(tool.output_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)
                 : tool.output || tool.json ? memfd_create("output", MFD_CLOEXEC)
                                            : fcntl(log, F_DUPFD_CLOEXEC, 0);
    pid_t pid = log < 0 || output < 0 ? -1 : fork();
    if (pid == 0)
        execute(path, &tool, output, log);
    int code = pid < 0 ? error_set(error, -errno, "cannot start %s: %s", path, strerror(errno))
                       : await(progress, &tool, pid, log, error);
    if (code == 0 && tool.output)
        read_all(output, tool.output);
    if (code == 0 && tool.json)
        code = read_json(&tool, output, error);
    kernel_close(&output);
    kernel_close(&log);
    free(path);
    return code;
}
