/* Supervises a guest from the host. After the first failure, the guest's output is ignored, and it
 * gets a few seconds to save its files. */
#include "chaos/virtual/guest.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/process.h"
#include "chaos/virtual/boot.h"
#include "chaos/virtual/differences.h"
#include "chaos/virtual/watchdog.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

enum { POLL_MS = 10, ENDING_POLLS = 10 * 1000 / POLL_MS, CONSOLE_TAIL_BYTES = 300 };
enum { INTERRUPT_GRACE_S = 5, SAVING_GRACE_S = 15 };

struct lines {
    struct text text;
    size_t relayed; /* in bytes */
};

struct supervisor {
    const struct guest_setup *setup;
    struct boot boot;
    struct watchdog watchdog;
    struct sever_status status;
    struct guest_result result;
    enum guest_order order;
    unsigned interrupts, interrupted_polls;
    uint64_t last_event_ns; /* in virtual time */
    struct lines events, errors;
    struct text console;
    struct error failure;
};

/* ---- channels -------------------------------------------------------------------------------- */

/* Appends what is new in a channel whose earlier contents are in `out`. */
static void read_channel(const struct supervisor *self, enum guest_fd channel, struct text *out)
{
    char buffer[16384];
    ssize_t length;
    while ((length = pread(self->boot.fds[channel], buffer, sizeof(buffer), (off_t)out->length)) >
           0)
        text_append_bytes(out, buffer, (size_t)length);
}

static bool read_record(const struct supervisor *self, enum guest_fd channel, void *record,
                        size_t size)
{
    return pread(self->boot.fds[channel], record, size, 0) == (ssize_t)size;
}

static void relay_lines(struct lines *lines, void (*on_line)(void *, const char *), void *context)
{
    while (lines->relayed < lines->text.length) {
        char *line = lines->text.data + lines->relayed;
        char *end = memchr(line, '\n', lines->text.length - lines->relayed);
        if (!end)
            return;
        *end = '\0';
        on_line(context, line);
        lines->relayed += (size_t)(end + 1 - line);
    }
}

static void give_order(struct supervisor *self, enum guest_order order)
{
    if (order > self->order && ftruncate(self->boot.fds[GUEST_FD_ORDER], order) == 0)
        self->order = order;
}

/* ---- failures -------------------------------------------------------------------------------- */

/* Returns where to record a failure, so that only the first one counts. */
static struct error *first_failure(struct supervisor *self)
{
    return self->failure.code ? NULL : &self->failure;
}

static bool is_computing(const struct supervisor *self)
{
    return read_record(self, GUEST_FD_COMPUTING, &(char){0}, 1);
}

/* Preempting the checkers would make their time limits depend on the host's speed. */
static void allow_computing(struct supervisor *self)
{
    uint32_t yes = 1;
    if (pwrite(self->boot.fds[GUEST_FD_STATUS], &yes, sizeof(yes),
               offsetof(struct sever_status, may_compute)) < 0)
        error_set(first_failure(self), -errno, "cannot write to the guest: %s", strerror(errno));
}

/* The status is updated only when user code resumes, which may never happen without memory. */
static void check_memory(struct supervisor *self)
{
    if (!self->status.oom_kills && !strstr(text_get(&self->console), "Out of memory") &&
        !strstr(text_get(&self->console), "deadlocked on memory"))
        return;
    error_set(first_failure(self), -ENOMEM,
              "the guest has used up its %" PRIu64 " MiB of memory, which also holds all files "
              "that the nodes write: give it more with --memory",
              self->boot.memory_mib);
}

static void check_interrupts(struct supervisor *self)
{
    unsigned count = self->setup->count_interrupts();
    bool is_saving = count && read_record(self, GUEST_FD_SAVING, &(char){0}, 1);
    unsigned grace_s = is_saving ? SAVING_GRACE_S : INTERRUPT_GRACE_S;
    if (count && ++self->interrupted_polls > grace_s * 1000 / POLL_MS)
        error_set(first_failure(self), -ECANCELED,
                  "interrupted; the guest was aborted, because the run did not end within %u s",
                  grace_s);
    if (count == self->interrupts)
        return;
    self->interrupts = count;
    give_order(self, GUEST_ORDER_INTERRUPT);
    if (count > 1 || is_computing(self))
        error_set(first_failure(self), -ECANCELED, "interrupted");
}

static void check_progress(struct supervisor *self)
{
    bool is_stalled = self->status.now_ns == self->watchdog.virtual_ns;
    bool is_slow = is_stalled || self->status.now_ns < self->watchdog.goal_ns;
    uint64_t cpu_ns = is_slow ? watchdog_measure_cpu_ns(self->boot.pid) : 0;
    if (is_computing(self)) { /* The guest may compute for as long as it needs. */
        self->watchdog.stalls = 0;
        self->watchdog.crawl_cpu_ns = 0;
    }
    (void)watchdog_check(&self->watchdog, &self->status, cpu_ns, first_failure(self));
    if (self->order == GUEST_ORDER_ABORT && is_slow && self->status.is_in_user_code &&
        self->status.pid != 1)
        watchdog_break_spin(self->boot.pid);
}

static void report_early_exit(struct supervisor *self, int status)
{
    char ending[64];
    const char *text = text_get(&self->console), *panic = strstr(text, "Kernel panic");
    /* A panic's cause is printed just before it, and a stack trace follows it. */
    size_t end = panic ? (size_t)(strchrnul(panic, '\n') - text) : self->console.length;
    size_t begin = end > CONSOLE_TAIL_BYTES ? end - CONSOLE_TAIL_BYTES : 0;
    for (size_t i = begin; i < end; i++)
        if (text[i] == '\n' || text[i] == '\r')
            self->console.data[i] = ' ';
    error_set(first_failure(self), -ECHILD, "the guest's kernel has ended early, %s: %.*s",
              process_describe_status(status, ending, sizeof(ending)), (int)(end - begin),
              text + begin);
}

/* ---- the outcome ----------------------------------------------------------------------------- */

static int compare_paths(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The kernel keeps a descriptor for each host file that the guest has opened and still caches. */
static void list_files(const struct boot *boot, const char *images, struct guest_outcome *outcome)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", boot->fds[GUEST_FD_PATH]);
    char *links = realpath(path, NULL);
    snprintf(path, sizeof(path), "/proc/%d/fd", boot->pid);
    DIR *listing = links ? opendir(path) : NULL;
    for (const struct dirent *entry; listing && (entry = readdir(listing));) {
        struct stat file;
        ssize_t length = readlinkat(dirfd(listing), entry->d_name, path, sizeof(path) - 1);
        path[length > 0 ? length : 0] = '\0';
        if (strtol(entry->d_name, NULL, 10) >= GUEST_FD_COUNT && stat(path, &file) == 0 &&
            S_ISREG(file.st_mode) && strncmp(path, links, strlen(links)) != 0 &&
            (!images || strncmp(path, images, strlen(images)) != 0))
            ARRAY_APPEND(outcome->files, outcome->file_count, memory_copy_text(path));
    }
    if (listing)
        closedir(listing);
    free(links);
}

static void sort_files(struct guest_outcome *outcome)
{
    size_t kept = 0;
    if (outcome->file_count)
        qsort(outcome->files, outcome->file_count, sizeof(char *), compare_paths);
    for (size_t i = 0; i < outcome->file_count; i++) {
        if (kept && strcmp(outcome->files[i], outcome->files[kept - 1]) == 0)
            free(outcome->files[i]);
        else
            outcome->files[kept++] = outcome->files[i];
    }
    outcome->file_count = kept;
}

static void collect_outcome(struct supervisor *self, struct guest_outcome *outcome)
{
    outcome->status = self->result.status;
    outcome->hides_rdrand = self->status.hides_rdrand;
    guest_describe_differences(self->setup, &self->status, outcome);
    list_files(&self->boot, self->setup->images, outcome);
    sort_files(outcome);
    if (!self->setup->debugger)
        checkpoints_add_file(&outcome->checkpoints, self->boot.fds[GUEST_FD_DEBUG]);
    if (self->result.failure[0])
        error_set(first_failure(self), -EIO, "%.*s", (int)sizeof(self->result.failure),
                  self->result.failure);
}

/* ---- supervision ----------------------------------------------------------------------------- */

/* The status is read after the output, so that no consequence of a lack of memory is relayed.
 * A hang is judged by the previous status, because time runs on after the command has ended. */
static void poll_guest(struct supervisor *self, struct guest_outcome *outcome)
{
    uint64_t previous_ns = self->status.now_ns;
    size_t event_bytes = self->events.text.length;
    bool is_done = read_record(self, GUEST_FD_RESULT, &self->result, sizeof(self->result));
    read_channel(self, GUEST_FD_EVENTS, &self->events.text);
    read_channel(self, GUEST_FD_ERRORS, &self->errors.text);
    read_channel(self, GUEST_FD_CONSOLE, &self->console);
    read_record(self, GUEST_FD_STATUS, &self->status, sizeof(self->status));
    check_memory(self);
    if (!self->status.may_compute && is_computing(self))
        allow_computing(self);
    if (self->events.text.length > event_bytes)
        self->last_event_ns = self->status.now_ns;
    if (!is_done)
        (void)watchdog_check_hang(previous_ns, self->last_event_ns, self->setup->silence_ns,
                                  first_failure(self));
    if (self->failure.code) {
        give_order(self, GUEST_ORDER_ABORT);
    } else {
        relay_lines(&self->events, self->setup->on_event, self->setup->context);
        relay_lines(&self->errors, self->setup->on_error, self->setup->context);
    }
    if (is_done) {
        collect_outcome(self, outcome);
        give_order(self, GUEST_ORDER_POWER_OFF);
    } else {
        check_interrupts(self);
    }
}

/* Returns false if a debugger has finished with the guest. */
static bool wait_for_poll(struct supervisor *self)
{
    const struct guest_debugger *debugger = self->setup->debugger;
    uint64_t deadline_ns = monotonic_now_ns() + POLL_MS * NS_PER_MS;
    if (debugger && !debugger->listen(debugger->context, self->status.now_ns, deadline_ns)) {
        error_set(first_failure(self), -ECANCELED, "the debugger has ended the guest");
        return false;
    }
    monotonic_sleep_until(deadline_ns);
    return true;
}

/* Timeouts are counted in polls, so they do not expire while sever is suspended. */
static void supervise(struct supervisor *self, struct guest_outcome *outcome)
{
    int status = 0;
    for (unsigned polls = 1, ending = 0; self->boot.pid && ending < ENDING_POLLS; polls++) {
        if (!wait_for_poll(self))
            return;
        if (waitpid(self->boot.pid, &status, WNOHANG) != 0)
            self->boot.pid = 0;
        if (self->order != GUEST_ORDER_POWER_OFF)
            poll_guest(self, outcome);
        if (self->boot.pid && polls % (WATCHDOG_INTERVAL_MS / POLL_MS) == 0)
            check_progress(self);
        ending += self->order >= GUEST_ORDER_ABORT;
    }
    if (!self->boot.pid && self->order != GUEST_ORDER_POWER_OFF)
        report_early_exit(self, status);
}

int guest_run(const struct guest_setup *setup, struct guest_outcome *outcome, struct error *error)
{
    struct supervisor self = {.setup = setup};
    *outcome = (struct guest_outcome){0};
    if (boot_start(setup, &self.boot, &self.failure) == 0)
        supervise(&self, outcome);
    boot_end(&self.boot);
    text_free(&self.events.text);
    text_free(&self.errors.text);
    text_free(&self.console);
    if (error && self.failure.code)
        *error = self.failure;
    return self.failure.code;
}

void guest_outcome_free(struct guest_outcome *outcome)
{
    for (size_t i = 0; i < outcome->file_count; i++)
        free(outcome->files[i]);
    free(outcome->files);
    checkpoints_free(&outcome->checkpoints);
    text_free(&outcome->warnings);
    text_free(&outcome->differences);
}
