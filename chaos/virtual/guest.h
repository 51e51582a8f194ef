/* Runs a command of sever in a guest: a User-Mode Linux kernel whose time is virtual.
 *
 * Theory of operation
 *
 * The guest has one processor and no devices, so its schedule depends only on its input. This
 * module keeps that input fixed. Directories appear under fixed names (layout.h), the environment
 * is built from scratch (environment.h), Sever's programs ignore the host's configuration
 * (own_programs.h), and the guest never notices the host. Instead, both sides poll shared files:
 * the host in real time, and the guest in virtual time.
 *
 * The guest's init (init.c) covers the host's files with an overlay in memory, starts the command,
 * and finally copies GUEST_OUT to the run's directory. The launcher (guest.c) relays the output,
 * and ends a guest that is stuck (watchdog.h) or out of memory. */
#ifndef SEVER_CHAOS_VIRTUAL_GUEST_H
#define SEVER_CHAOS_VIRTUAL_GUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/virtual/checkpoints.h"
#include "chaos/virtual/view.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* A debugger talks to the kernel, which the guest's programs cannot notice (kernel/debug.h). */
struct guest_debugger {
    int fd; /* The launcher takes over this end of the socket, and sets it to -1. */
    /* This replaces the launcher's sleep. If it returns false, the guest is killed at once. */
    bool (*listen)(void *context, uint64_t guest_ns, uint64_t deadline_ns);
    void *context;
};

struct guest_setup {
    struct guest_view view;
    int directory_fd; /* This directory receives the contents of GUEST_OUT. */
    /* This real path appears as GUEST_IMAGES, unless it is NULL. Its files are not listed in the
     * outcome, because their digests identify them. */
    const char *images;
    char *const *hidden; /* The guest does not see the directories with these real paths. */
    size_t hidden_count;
    uint64_t entropy;
    uint64_t date_s;              /* the wall clock at boot, in seconds since 1970 */
    uint64_t memory_bytes;        /* 0 selects the default */
    uint64_t silence_ns;          /* A command without an event for this much virtual time hangs. */
    const char *const *variables; /* the names of our environment variables that the guest gets */
    size_t variable_count;
    /* The command can read these two texts. The second has no influence until it is read. */
    const char *request, *late_request;
    /* These receive whole lines of GUEST_FD_EVENTS and of standard error while the guest runs. */
    void (*on_event)(void *context, const char *line);
    void (*on_error)(void *context, const char *line);
    void *context;
    /* The first interrupt sends SIGINT. The second one aborts, as does a slow response. */
    unsigned (*count_interrupts)(void);
    struct guest_debugger *debugger; /* This may be NULL. */
};

struct guest_outcome {
    int status; /* the command's wait status */
    bool hides_rdrand;
    /* Each line of the first text is a warning. The second one says how the guest differed from the
     * host, which matters only if the cluster does not work. */
    struct text warnings, differences;
    /* These are the sorted, real host paths of the files that the guest executed or read. A guest
     * that was short of memory may have forgotten some. */
    char **files;
    size_t file_count;
    struct checkpoints checkpoints; /* A debugger receives the reports instead. */
};

/* Returns the kernel's path, which the caller frees, or NULL with advice on how to build it. */
[[nodiscard]]
char *guest_find_kernel(struct error *error);
/* Returns 0 if the command has ended by itself. Otherwise its results must not be trusted, although
 * its files are saved where possible. The caller frees the outcome in both cases. */
[[nodiscard]]
int guest_run(const struct guest_setup *setup, struct guest_outcome *outcome, struct error *error);
void guest_outcome_free(struct guest_outcome *outcome);

/* Implements `sever GUEST_INIT_COMMAND ENTROPY`. It refuses to run outside a guest. */
int guest_init_main(const char *entropy);

#endif
