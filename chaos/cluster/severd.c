#include "chaos/cluster/severd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/process/log_file.h"
#include "chaos/process/log_tail.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

enum { START_TIMEOUT_S = 20, POLL_MS = 10, READY_BYTES = 4096 };

[[nodiscard]]
static int spawn(const struct severd_setup *setup, int ready_fd, struct severd *severd,
                 struct error *error)
{
    char seed[32], **arguments = NULL, *program = process_find_program("severd", error);
    if (!program)
        return -ENOENT;
    snprintf(seed, sizeof(seed), "--seed=%llu", (unsigned long long)setup->seed);
    placeholders_add_word(&arguments, program);
    for (size_t i = 0; i < SEVERD_OPTIONS_MAX; i++)
        if (setup->options[i])
            placeholders_add_word(&arguments, memory_copy_text(setup->options[i]));
    placeholders_add_word(&arguments, memory_copy_text(seed));
    placeholders_add_word(&arguments, memory_copy_text("--die-with-parent"));
    placeholders_add_word(&arguments, memory_copy_text("--ready-fd=1"));
    struct process_setup process = {.arguments = arguments,
                                    .environment = environ,
                                    .directory = setup->directory,
                                    .log_fd = severd->log_fd,
                                    .input = setup->input,
                                    .output = ready_fd,
                                    .cleans_up = true};
    int code = process_start(&process, &severd->process, error);
    placeholders_free_words(arguments);
    return code;
}

/* severd writes one line of JSON when it is ready. The pipe closes without it if severd exits. */
[[nodiscard]]
static int await_ready(struct severd *severd, int ready_fd, int abort_fd, struct error *error)
{
    struct pollfd fds[] = {{.fd = ready_fd, .events = POLLIN}, {.fd = abort_fd, .events = POLLIN}};
    uint64_t deadline_ns = monotonic_now_ns() + START_TIMEOUT_S * NS_PER_S;
    char line[READY_BYTES];
    while (monotonic_now_ns() < deadline_ns) {
        if (severd_check(severd, error) < 0)
            return -ECHILD;
        if (poll(fds, 2, POLL_MS) <= 0)
            continue;
        if (fds[1].revents)
            return error_set(error, -ECANCELED, "interrupted");
        ssize_t length = read(ready_fd, line, sizeof(line));
        if (length > 0) {
            json_t *report = json_loadb(line, (size_t)length, 0, NULL);
            snprintf(severd->url, sizeof(severd->url), "%s", json_text_at(report, "url"));
            json_decref(report);
            return 0;
        }
        fds[0].fd = -1;
    }
    return error_set(error, -ETIMEDOUT, "severd did not start within %d s", START_TIMEOUT_S);
}

int severd_start(const struct severd_setup *setup, struct severd *severd, struct error *error)
{
    int ready[2];
    int log_fd =
        setup->log_path ? log_file_open(setup->log_path) : memfd_create("severd.log", MFD_CLOEXEC);
    *severd = (struct severd){.has_log = log_fd >= 0, .log_fd = log_fd};
    if (log_fd < 0)
        return error_set(error, -errno, "can't create severd's log: %s", strerror(errno));
    if (setenv("SEVER_TOKEN", setup->token, 1) < 0 || pipe2(ready, O_CLOEXEC) < 0)
        return error_set(error, -errno, "can't start severd: %s", strerror(errno));
    int code = spawn(setup, ready[1], severd, error);
    close(ready[1]);
    if (code == 0)
        code = await_ready(severd, ready[0], setup->abort_fd, error);
    close(ready[0]);
    return code;
}

int severd_check(struct severd *severd, struct error *error)
{
    char status[64];
    struct text tail = {0};
    if (!severd->process.reaper || process_poll(&severd->process))
        return 0;
    process_append_open_log_tail(severd->log_fd, &tail);
    error_set(error, -ECHILD, "severd ended by itself, %s%s",
              process_describe_status(severd->process.status, status, sizeof(status)),
              text_get(&tail));
    text_free(&tail);
    return -ECHILD;
}

void severd_stop(struct severd *severd, uint64_t timeout_ns)
{
    process_end(&severd->process, timeout_ns);
    if (severd->has_log)
        kernel_close(&severd->log_fd);
}
