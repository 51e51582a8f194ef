#include "chaos/virtual/boot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/process.h"
#include "chaos/virtual/environment.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/platform.h"

#define LINKS ".guest" /* This exists in the run's directory while the guest runs. */
#define CORE_FILTER "coredump_filter=0x33" /* gdb needs the ELF headers in a core file. */
enum { DEFAULT_MEMORY_MIB = 2048, GUESTS_PER_CORE_MAX = 64 };

/* ---- Sever's own files ----------------------------------------------------------------------- */

/* realpath would fail if an upgrade has replaced the program during a search. */
static void append_own_directory(struct text *out)
{
    char self[PATH_MAX] = "";
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) > 0)
        text_append_bytes(out, self, (size_t)(strrchr(self, '/') - self));
}

static char *find_in_lib(const char *name)
{
    char *found = NULL;
    for (int installed = 0; installed < 2 && !found; installed++) {
        struct text path = {0};
        append_own_directory(&path);
        text_append(&path, "/../lib/%s%s", installed ? "sever/" : "", name);
        found = realpath(text_get(&path), NULL);
        text_free(&path);
    }
    return found;
}

char *guest_find_kernel(struct error *error)
{
    if (!PLATFORM_HAS_VIRTUAL_TIME) {
        error_set_at(error, -ENOTSUP, "--virtual",
                     "virtual time needs an x86-64 machine: to run in real time here, omit this "
                     "option, and remove the key 'virtual' if the file has it");
        return NULL;
    }
    char *kernel = find_in_lib("sever-linux");
    if (!kernel)
        error_set_at(error, -ENOENT, "--virtual",
                     "the kernel for virtual time is missing: run 'make virtual' in Sever's source "
                     "tree, and then 'make install' or 'make dist' if you use an installed Sever");
    return kernel;
}

static void open_own_files(struct boot *boot)
{
    static const char *const files[] = {GUEST_OWN_FILES};
    boot->fds[GUEST_FD_OWN] = open("/proc/self/exe", O_PATH | O_CLOEXEC);
    for (size_t i = 1; i < GUEST_OWN_COUNT; i++) {
        const char *name = strchr(files[i], '/') + 1;
        char *path = strncmp(files[i], "lib/", 4) == 0 ? find_in_lib(name)
                                                       : process_find_program(name, NULL);
        /* A directory stands for a missing file, so that the kernel does not reuse the number. */
        boot->fds[GUEST_FD_OWN + i] = open(path ?: "/", O_PATH | O_CLOEXEC);
        free(path);
    }
    char *bundled = find_in_lib("sever/" GUEST_BUNDLED);
    boot->fds[GUEST_FD_BUNDLED] = open(bundled ?: "/dev/null", O_PATH | O_CLOEXEC);
    free(bundled);
}

/* ---- the descriptors ------------------------------------------------------------------------- */

/* The kernel appends its reports to the request. It does so through this descriptor's offset. */
static int open_report_file(void)
{
    struct sever_request request = {.key = checkpoints_key()};
    int fd = memfd_create("sever-guest", MFD_CLOEXEC);
    if (fd >= 0 && pwrite(fd, &request, sizeof(request), 0) != sizeof(request))
        kernel_close(&fd);
    return fd;
}

[[nodiscard]]
static int open_descriptors(const struct guest_setup *setup, struct boot *boot, struct error *error)
{
    int *fds = boot->fds;
    open_own_files(boot);
    for (int i = GUEST_FD_CONSOLE; i <= GUEST_FD_LAST_CHANNEL; i++)
        fds[i] = memfd_create("sever-guest", MFD_CLOEXEC);
    fds[STDIN_FILENO] = open("/dev/null", O_RDONLY | O_CLOEXEC);
    fds[STDOUT_FILENO] = fcntl(fds[GUEST_FD_CONSOLE], F_DUPFD_CLOEXEC, 0);
    fds[GUEST_FD_OUT] = openat(setup->directory_fd, ".", O_PATH | O_CLOEXEC);
    if (mkdirat(setup->directory_fd, LINKS, 0755) == 0)
        fds[GUEST_FD_PATH] = openat(setup->directory_fd, LINKS, O_PATH | O_CLOEXEC);
    fds[GUEST_FD_PROJECT] = open(setup->view.project, O_PATH | O_CLOEXEC);
    fds[GUEST_FD_WORK] = open(setup->view.work, O_PATH | O_CLOEXEC);
    fds[GUEST_FD_IMAGES] = open(setup->images ?: "/dev/null", O_PATH | O_CLOEXEC);
    fds[GUEST_FD_DEBUG] = setup->debugger ? setup->debugger->fd : open_report_file();
    if (setup->debugger)
        setup->debugger->fd = -1;
    for (int i = 0; i < GUEST_FD_COUNT; i++)
        if (fds[i] < 0)
            return error_set(error, -EIO, "can't open the guest's files: %s", strerror(errno));
    return 0;
}

[[nodiscard]]
static int write_input(const struct guest_setup *setup, const int *fds, struct error *error)
{
    struct text variables = {0}, path = {0}, hidden = {0};
    for (size_t i = 0; i < setup->hidden_count; i++)
        view_append_all_names(&setup->view, setup->hidden[i], &hidden);
    text_append(&path, "%s:", getenv("PATH") ?: "");
    append_own_directory(&path);
    int code = guest_append_environment(setup->variables, setup->variable_count, &variables, error);
    if (code == 0)
        code = guest_link_programs(&setup->view, text_get(&path), fds[GUEST_FD_PATH], error);
    if (code == 0 &&
        (write(fds[GUEST_FD_ENVIRONMENT], variables.data, variables.length) !=
             (ssize_t)variables.length ||
         write(fds[GUEST_FD_HIDDEN], text_get(&hidden), hidden.length) != (ssize_t)hidden.length ||
         dprintf(fds[GUEST_FD_REQUEST], "%s", setup->request) < 0 ||
         dprintf(fds[GUEST_FD_LATE_REQUEST], "%s", setup->late_request) < 0))
        code = error_set(error, -EIO, "can't write the guest's input: %s", strerror(errno));
    text_free(&variables);
    text_free(&hidden);
    text_free(&path);
    return code;
}

/* ---- the process ----------------------------------------------------------------------------- */

/* A read-only descriptor can take only shared locks, but it can test whether it is alone. */
static bool claim_byte(int fd, off_t offset)
{
    struct flock lock = {.l_type = F_RDLCK, .l_start = offset, .l_len = 1}, other = lock;
    other.l_type = F_WRLCK;
    if (fcntl(fd, F_OFD_SETLK, &lock) < 0 || fcntl(fd, F_OFD_GETLK, &other) < 0 ||
        other.l_type == F_UNLCK)
        return true;
    lock.l_type = F_UNLCK;
    fcntl(fd, F_OFD_SETLK, &lock);
    return false;
}

int boot_claim_core(int fd)
{
    cpu_set_t allowed;
    int current = sched_getcpu();
    if (current < 0 || sched_getaffinity(0, sizeof(allowed), &allowed) < 0)
        return -1;
    for (int i = 0; i < GUESTS_PER_CORE_MAX * CPU_SETSIZE; i++) {
        int core = (current + i) % CPU_SETSIZE;
        if (CPU_ISSET((size_t)core, &allowed) && claim_byte(fd, i - i % CPU_SETSIZE + core))
            return core;
    }
    return current;
}

/* The kernel and its processes take turns, which is much faster on a single core. */
static void pin_to(int core)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET((size_t)core, &set);
    sched_setaffinity(0, sizeof(set), &set);
}

static _Noreturn void execute_kernel(const char *kernel, const struct boot *boot, uint64_t entropy)
{
    char memory[32], seed[48], status[48], init[48], date[48], debug[32];
    snprintf(date, sizeof(date), "time-travel-start=%" PRIu64 "000000000", boot->date_s);
    snprintf(debug, sizeof(debug), "sever.debug=%d", GUEST_FD_DEBUG);
    snprintf(memory, sizeof(memory), "mem=%" PRIu64 "M", boot->memory_mib);
    snprintf(seed, sizeof(seed), "sever.seed=%" PRIu64, entropy);
    snprintf(status, sizeof(status), "sever.status=/proc/self/fd/%d", GUEST_FD_STATUS);
    snprintf(init, sizeof(init), "init=/proc/self/fd/%d", GUEST_FD_OWN);
    execle(kernel, "sever-linux", memory, seed, status, debug, init, "time-travel=inf-cpu", date,
           "seccomp=on", CORE_FILTER, "uml_dir=.", "umid=.kernel", "rootfstype=hostfs", "ro",
           "con=null", "con0=null,fd:1", "quiet", "--", GUEST_INIT_COMMAND, strchr(seed, '=') + 1,
           NULL, (const char *[]){"HOME=.", NULL});
    dprintf(STDERR_FILENO, "can't execute %s: %s\n", kernel, strerror(errno));
    _exit(127);
}

static bool prepare_child(struct boot *boot, pid_t parent)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setsid(); /* The terminal's signals must not reach the kernel. */
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    for (int i = 0; i < GUEST_FD_COUNT; i++)
        boot->fds[i] = fcntl(boot->fds[i], F_DUPFD_CLOEXEC, GUEST_FD_COUNT);
    for (int i = 0; i < GUEST_FD_COUNT; i++)
        if (dup2(boot->fds[i], i) < 0)
            return false;
    closefrom(GUEST_FD_COUNT);
    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
           fchdir(GUEST_FD_PATH) == 0;
}

[[nodiscard]]
static int spawn(const char *kernel, uint64_t entropy, struct boot *boot, struct error *error)
{
    boot->core_lock = open(kernel, O_RDONLY | O_CLOEXEC);
    int core = boot_claim_core(boot->core_lock);
    pid_t parent = getpid(), pid = fork();
    if (pid < 0)
        return error_set(error, -errno, "can't start the guest: %s", strerror(errno));
    if (pid == 0) {
        if (core >= 0)
            pin_to(core);
        if (prepare_child(boot, parent))
            execute_kernel(kernel, boot, entropy);
        _exit(127);
    }
    boot->pid = pid;
    return 0;
}

int boot_start(const struct guest_setup *setup, struct boot *boot, struct error *error)
{
    *boot = (struct boot){.core_lock = -1,
                          .date_s = setup->date_s,
                          .memory_mib = setup->memory_bytes >> 20 ?: DEFAULT_MEMORY_MIB};
    for (int i = 0; i < GUEST_FD_COUNT; i++)
        boot->fds[i] = -1;
    char *kernel = guest_find_kernel(error);
    int code = kernel ? open_descriptors(setup, boot, error) : -ENOENT;
    if (code == 0)
        code = write_input(setup, boot->fds, error);
    if (code == 0)
        code = spawn(kernel, setup->entropy, boot, error);
    if (setup->debugger) /* The debugger then notices the kernel's exit. */
        kernel_close(&boot->fds[GUEST_FD_DEBUG]);
    free(kernel);
    return code;
}

void boot_end(struct boot *boot)
{
    if (boot->pid && kill(boot->pid, SIGKILL) == 0)
        TEMP_FAILURE_RETRY(waitpid(boot->pid, NULL, 0));
    if (boot->fds[GUEST_FD_PATH] >= 0 && file_tree_empty(boot->fds[GUEST_FD_OUT], LINKS) == 0)
        unlinkat(boot->fds[GUEST_FD_OUT], LINKS, AT_REMOVEDIR);
    for (int i = 0; i < GUEST_FD_COUNT; i++)
        kernel_close(&boot->fds[i]);
    kernel_close(&boot->core_lock);
}
