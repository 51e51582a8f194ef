/* Theory of operation. The new program has not run any instruction yet. Its first one is briefly
 * replaced by a system call that maps memory. The image is copied there, and does the rest by
 * itself, untraced (vdso/image.c). The image is embedded in this program, so the process does not
 * need access to any file.
 *
 * Signals that arrive meanwhile are passed on. No signal has a handler after an exec, and a stop
 * takes effect afterwards. */
#include "proxy/clock/clock_inject.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>

#include "proxy/base/kernel_file.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_machine.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/clock_process.h"

#if MACHINE_ARCHITECTURE

static const unsigned char clock_image[] = {
#embed "obj/proxy/clock/vdso/image.so"
};

/* Returns the offset of the image's first entry point. */
static uint64_t find_entry(void)
{
    Elf64_Ehdr header;
    memcpy(&header, clock_image, sizeof(header));
    return header.e_entry;
}

/* Gets or sets the tracee's registers. This also fails for a 32-bit program, whose register set is
 * smaller. */
static bool transfer_registers(pid_t pid, enum __ptrace_request request,
                               struct user_regs_struct *registers)
{
    struct iovec part = {registers, sizeof(*registers)};
    return ptrace(request, pid, (long)NT_PRSTATUS, &part) == 0 &&
           part.iov_len == sizeof(*registers);
}

/* Resumes the tracee until it has made this many syscall-entry and syscall-exit stops. */
static bool advance(pid_t pid, int stops)
{
    for (long pending = 0; stops > 0;) {
        int status;
        if (ptrace(PTRACE_SYSCALL, pid, 0L, pending) || waitpid(pid, &status, __WALL) != pid ||
            !WIFSTOPPED(status))
            return false;
        bool at_call = WSTOPSIG(status) == (SIGTRAP | 0x80);
        pending = at_call || status >> 16 ? 0 : WSTOPSIG(status);
        stops -= at_call;
    }
    return true;
}

/* Maps memory in the tracee. Returns its address, or 0. The caller must restore the registers. */
static uintptr_t map_memory(pid_t pid, struct user_regs_struct registers)
{
    const unsigned long arguments[6] = {
        0, IMAGE_BYTES, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, ~0UL, 0};
    uintptr_t address = machine_instruction_pointer(&registers);
    errno = 0;
    long saved = ptrace(PTRACE_PEEKTEXT, pid, address, 0L);
    if (errno || ptrace(PTRACE_POKETEXT, pid, address, MACHINE_CALL_INSTRUCTION))
        return 0;
    machine_prepare_call(&registers, SYS_mmap, arguments);
    bool called = transfer_registers(pid, PTRACE_SETREGSET, &registers) && advance(pid, 2) &&
                  transfer_registers(pid, PTRACE_GETREGSET, &registers);
    ptrace(PTRACE_POKETEXT, pid, address, saved);
    return called && machine_result(&registers) > 0 ? (uintptr_t)machine_result(&registers) : 0;
}

static bool copy_to(pid_t pid, uintptr_t address, const void *bytes, size_t size)
{
    struct iovec here = {(void *)(uintptr_t)bytes, size}, there = {(void *)address, size};
    return process_vm_writev(pid, &here, 1, &there, 1, 0) == (ssize_t)size;
}

void clock_inject_image(pid_t pid, const struct image_config *config)
{
    struct user_regs_struct registers = {0};
    if (!advance(pid, 1) || !transfer_registers(pid, PTRACE_GETREGSET, &registers))
        return;
    uintptr_t image = map_memory(pid, registers);
    if (image && copy_to(pid, image, clock_image, sizeof(clock_image)) &&
        copy_to(pid, image + IMAGE_CONFIG_AT, config, sizeof(*config)))
        machine_enter(&registers, image + find_entry());
    transfer_registers(pid, PTRACE_SETREGSET, &registers);
}

static bool is_nonblocking(pid_t pid, int fd)
{
    char path[64], text[256];
    snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", (int)pid, fd);
    const char *flags = strstr(kernel_file_read(path, text, sizeof(text)), "flags:");
    return flags && strtoul(flags + strlen("flags:"), NULL, 8) & O_NONBLOCK;
}

/* A shell that waits to open a FIFO relies on EINTR to run its traps. */
static bool opens_fifo(pid_t pid, const struct user_regs_struct *registers)
{
    char name[PATH_MAX] = "", path[PATH_MAX + 64];
    struct stat file;
    bool is_at = machine_call_number(registers) == SYS_openat;
    int directory = is_at ? (int)machine_argument(registers, 0) : AT_FDCWD;
    struct iovec here = {name, sizeof(name) - 1},
                 there = {(void *)(uintptr_t)machine_argument(registers, is_at), sizeof(name) - 1};
    (void)process_vm_readv(pid, &here, 1, &there, 1, 0); /* It copies the pages that exist. */
    if (*name == '/' || directory == AT_FDCWD)
        snprintf(path, sizeof(path), "/proc/%d/%s/%s", (int)pid, *name == '/' ? "root" : "cwd",
                 name);
    else
        snprintf(path, sizeof(path), "/proc/%d/fd/%d/%s", (int)pid, directory, name);
    return stat(path, &file) == 0 && S_ISFIFO(file.st_mode);
}

/* Returns whether ERESTARTSYS from this call means that it was waiting in the seccomp filter. A
 * futex wait with a deadline uses other restart codes of its own. A blocking socket may have been
 * waiting for its peer. */
static bool was_held(pid_t pid, const struct user_regs_struct *registers)
{
    long number = machine_call_number(registers);
    if (number == SYS_connect || number == SYS_sendto)
        return is_nonblocking(pid, (int)machine_argument(registers, 0));
    if (clock_filter_is_open(number))
        return machine_argument(registers, number == SYS_openat ? 2 : 1) & O_CLOEXEC ||
               !opens_fifo(pid, registers);
    return number == SYS_execve || number == SYS_execveat || number == SYS_timer_settime ||
           number == SYS_timerfd_settime || number == SYS_socket || number == SYS_bind ||
           number == SYS_listen || number == SYS_exit_group || clock_filter_is_access(number) ||
           (number == SYS_futex && machine_argument(registers, 3));
}

/* These signals interrupt calls such as epoll_wait even without a handler or a tracer. */
static bool is_job_control(int number)
{
    return number == SIGSTOP || number == SIGTSTP || number == SIGTTIN || number == SIGTTOU ||
           number == SIGCONT;
}

/* The EINTR case is needed because even ignored signals wake a traced thread. */
void clock_inject_restart(pid_t pid, int signal_number)
{
    /* These are the kernel's ERESTARTNOINTR and ERESTARTNOHAND. */
    enum { RESTART_ALWAYS = 513, RESTART_UNLESS_HANDLED = 514 };
    struct user_regs_struct registers = {0};
    if (!transfer_registers(pid, PTRACE_GETREGSET, &registers) ||
        machine_call_number(&registers) < 0)
        return;
    if (machine_result(&registers) == -CLOCK_INJECT_RESTART && was_held(pid, &registers))
        machine_set_result(&registers, -RESTART_ALWAYS);
    else if (machine_result(&registers) == -EINTR && !is_job_control(signal_number))
        machine_set_result(&registers, -RESTART_UNLESS_HANDLED);
    else
        return;
    transfer_registers(pid, PTRACE_SETREGSET, &registers);
}

/* Returns the address of the process's image if its clock is shifted and it lacks the preload
 * library, which would convert its deadlines. Returns 0 otherwise. */
static uintptr_t find_converting_image(pid_t pid)
{
    struct clock_maps maps;
    struct clock_page page = {0};
    if (clock_process_read_maps(pid, &maps) || !maps.image || maps.has_library)
        return 0;
    struct iovec here = {&page, sizeof(page)},
                 there = {(void *)(maps.image + IMAGE_PAGE_AT), sizeof(page)};
    if (process_vm_readv(pid, &here, 1, &there, 1, 0) < 0 || page.magic != CLOCK_PAGE_MAGIC)
        return 0;
    struct clock_shift shift = clock_page_read(&page);
    return clock_rule_is_true(&shift.rule) ? 0 : maps.image;
}

bool clock_inject_converts(pid_t pid)
{
    return find_converting_image(pid) != 0;
}

void clock_inject_wait(pid_t pid)
{
    struct user_regs_struct registers = {0};
    if (!transfer_registers(pid, PTRACE_GETREGSET, &registers) ||
        !clock_filter_is_wait(machine_call_number(&registers)) ||
        machine_result(&registers) != -CLOCK_INJECT_RESTART ||
        machine_instruction_pointer(&registers) > UINT32_MAX)
        return;
    uintptr_t image = find_converting_image(pid);
    machine_enter(&registers, image + find_entry() + IMAGE_WAIT_ENTRY);
    if (image)
        transfer_registers(pid, PTRACE_SETREGSET, &registers);
}

#else /* The clock filter is never installed on other processors, so these are not called. */

void clock_inject_image(pid_t pid, const struct image_config *config)
{
    (void)pid;
    (void)config;
}

void clock_inject_restart(pid_t pid, int signal_number)
{
    (void)pid;
    (void)signal_number;
}

bool clock_inject_converts(pid_t pid)
{
    (void)pid;
    return false;
}

void clock_inject_wait(pid_t pid)
{
    (void)pid;
}

#endif
