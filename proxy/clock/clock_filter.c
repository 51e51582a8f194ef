/* Theory of operation. The filter forbids nothing. It reports execve, and reports waits for a
 * wall-clock deadline if their instruction is in the lowest 4 GiB. Only a program that is linked at
 * a fixed address or was moved (vdso/move.c) has code there, and only a static one makes system
 * calls from it. libc.so, whose waits the preload library has converted, is mapped higher, and so
 * is the replacement vDSO, which repeats the call. The kernel caches the result for all other
 * system calls and skips the filter. */
#include "proxy/clock/clock_filter.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "proxy/clock/access_table.h"
#include "proxy/clock/clock_machine.h"

/* Reporting sync and syncfs needs none of the tracer's processor-specific code. */
#ifdef __aarch64__
#define NATIVE_ARCHITECTURE AUDIT_ARCH_AARCH64
#else
#define NATIVE_ARCHITECTURE MACHINE_ARCHITECTURE
#endif

/* The kernel loads a position-independent program with an interpreter at two thirds of the address
 * space, plus a random offset. Libraries are far above that. These are the upper 32 bits. */
#ifdef __aarch64__
enum { PIE_BEGIN = 0xaaaa, PIE_END = 0xcaac };
#else
enum { PIE_BEGIN = 0x5555, PIE_END = 0x6557 };
#endif

#ifdef SYS_rename
#define CALL_OPEN SYS_open
#define CALL_RENAME SYS_rename
#define CALL_LINK SYS_link
#define CALL_MKDIR SYS_mkdir
#define CALL_RMDIR SYS_rmdir
#else
#define CALL_OPEN UINT32_MAX /* There is only openat. */
#define CALL_RENAME SYS_renameat
#define CALL_LINK SYS_linkat
#define CALL_MKDIR SYS_mkdirat
#define CALL_RMDIR SYS_mkdirat /* There is only unlinkat. */
#endif

/* With this flag (Linux 5.19), only a fatal signal interrupts a call once its notification has been
 * read. */
enum { WAIT_KILLABLE_RECV = 1 << 5 };
enum { CALL_FUTEX_WAITV = 449, CALL_FUTEX_WAIT = 455 };

/* A call is reported if (argument & mask) == value and its deadline is not NULL. `argument` and
 * `deadline` are indexes of arguments. */
static const struct wait {
    uint32_t number, argument, mask, value, deadline;
} waits[] = {
    {SYS_futex, 1, FUTEX_CLOCK_REALTIME, FUTEX_CLOCK_REALTIME, 3},
    {SYS_futex, 1, (uint32_t)FUTEX_CMD_MASK, FUTEX_LOCK_PI, 3},
    {CALL_FUTEX_WAITV, 4, UINT32_MAX, CLOCK_REALTIME, 3},
    {CALL_FUTEX_WAIT, 5, UINT32_MAX, CLOCK_REALTIME, 4},
    {SYS_clock_nanosleep, 1, TIMER_ABSTIME, TIMER_ABSTIME, 2},
    {SYS_timer_settime, 1, TIMER_ABSTIME, TIMER_ABSTIME, 2},
    {SYS_timerfd_settime, 1, TIMER_ABSTIME, TIMER_ABSTIME, 2},
    {SYS_mq_timedsend, 0, 0, 0, 4},
    {SYS_mq_timedreceive, 0, 0, 0, 4},
};
enum {
    WAITS = sizeof(waits) / sizeof(waits[0]),
    SERVERS_AT = 22,
    ACCESSES_AT = 39,
    ACCESSES_LENGTH = 27,
    HEAD_LENGTH = ACCESSES_AT + ACCESSES_LENGTH,
    WAIT_LENGTH = 14
};

/* LOAD reads 32 bits at a byte offset within a little-endian field. EQUALS skips `yes` instructions
 * if the value matches, and `no` instructions otherwise. */
#define LOAD(field, bytes)                                                                         \
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)offsetof(struct seccomp_data, field) + (bytes))
#define EQUALS(value, yes, no) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, yes, no)
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)

static void put_wait(struct sock_filter *code, const struct wait *wait)
{
    const struct sock_filter check[WAIT_LENGTH] = {
        LOAD(nr, 0),
        EQUALS(wait->number, 0, 12),
        LOAD(args, 0),
        EQUALS(CLOCK_MONOTONIC, wait->number == SYS_clock_nanosleep ? 10 : 0, 0),
        LOAD(instruction_pointer, 4),
        EQUALS(0, 0, 8),
        LOAD(args, 8 * wait->argument),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, wait->mask),
        EQUALS(wait->value, 0, 5),
        LOAD(args, 8 * wait->deadline),
        EQUALS(0, 0, 2),
        LOAD(args, 8 * wait->deadline + 4),
        EQUALS(0, 1, 0),
        RETURN(SECCOMP_RET_USER_NOTIF),
    };
    memcpy(code, check, sizeof(check));
}

/* These calls may use a file or a Unix socket, and the preload library misses them if a program
 * makes them itself. The tracer repeats such a call after a signal (clock_inject.c). Without that,
 * an open needs O_CLOEXEC, which Go and Rust always pass, and they repeat it themselves. The filter
 * cannot read an address, so it leaves out the datagrams of UDP by the size of theirs. Any program
 * may ask for the table. */
static void put_accesses(struct sock_filter *code, bool is_traced)
{
    const uint32_t needed = is_traced ? 0 : O_CLOEXEC;
    const struct sock_filter check[ACCESSES_LENGTH] = {
        LOAD(nr, 0),
        EQUALS(SYS_listen, 0, 2),
        LOAD(args, 0),
        EQUALS((uint32_t)ACCESS_TABLE_DESCRIPTOR, 22, 23),
        EQUALS(CALL_OPEN, 8, 0),
        EQUALS(SYS_openat, 9, 0),
        EQUALS(SYS_sendto, 11, 0),
        EQUALS(SYS_connect, 14, 0),
        EQUALS(CALL_LINK, 13, 0),
        EQUALS(SYS_linkat, 12, 0),
        EQUALS(CALL_RENAME, 11, 0),
        EQUALS(SYS_renameat, 10, 0),
        EQUALS(SYS_renameat2, 9, 14),
        LOAD(args, 8),
        BPF_STMT(BPF_JMP | BPF_JA, 1),
        LOAD(args, 16),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, needed | O_DIRECTORY | O_PATH),
        EQUALS(needed, 4, 9),
        LOAD(args, 40),
        EQUALS(0, 7, 0),
        EQUALS(sizeof(struct sockaddr_in), 6, 0),
        EQUALS(sizeof(struct sockaddr_in6), 5, 0),
        LOAD(instruction_pointer, 4),
        EQUALS(0, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, PIE_BEGIN, 0, 2),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, PIE_END, 1, 0),
        RETURN(SECCOMP_RET_USER_NOTIF),
    };
    memcpy(code, check, sizeof(check));
}

static bool is_supported_from(const char *release)
{
    struct utsname kernel;
    return NATIVE_ARCHITECTURE != 0 && uname(&kernel) == 0 &&
           strverscmp(kernel.release, release) >= 0;
}

bool clock_filter_holds_calls(void)
{
    return is_supported_from("5.19");
}

int clock_filter_install(unsigned parts)
{
    unsigned next = parts & CLOCK_FILTER_SERVERS    ? SERVERS_AT + 1
                    : parts & CLOCK_FILTER_ACCESSES ? ACCESSES_AT
                                                    : HEAD_LENGTH;
    bool reports_execs = parts & (CLOCK_FILTER_CLOCK | CLOCK_FILTER_SERVERS);
    struct sock_filter code[HEAD_LENGTH + WAITS * WAIT_LENGTH + 1] = {
        LOAD(arch, 0),
        EQUALS(NATIVE_ARCHITECTURE, 1, 0),
        RETURN(SECCOMP_RET_ALLOW),
        LOAD(nr, 0),
        EQUALS(CALL_RENAME, parts & CLOCK_FILTER_RENAMES ? 2 : 3, 0),
        EQUALS(SYS_renameat, parts & CLOCK_FILTER_RENAMES ? 1 : 2, 0),
        EQUALS(SYS_renameat2, parts & CLOCK_FILTER_RENAMES ? 0 : 1, 1),
        RETURN(SECCOMP_RET_USER_NOTIF),
        EQUALS(CALL_MKDIR, 5, 0),
        EQUALS(CALL_RMDIR, 4, 0),
        EQUALS(SYS_mkdirat, 3, 0),
        EQUALS(SYS_unlinkat, 0, 4),
        LOAD(args, 16),
        EQUALS(AT_REMOVEDIR, 0, 1),
        RETURN(parts & CLOCK_FILTER_DIRECTORIES ? SECCOMP_RET_USER_NOTIF : SECCOMP_RET_ALLOW),
        RETURN(SECCOMP_RET_ALLOW),
        EQUALS(SYS_sync, 1, 0),
        EQUALS(SYS_syncfs, 0, 1),
        RETURN(parts & CLOCK_FILTER_SYNC ? SECCOMP_RET_USER_NOTIF : SECCOMP_RET_ALLOW),
        EQUALS(SYS_execve, 1, 0),
        EQUALS(SYS_execveat, 0, 1),
        RETURN(reports_execs ? SECCOMP_RET_USER_NOTIF : SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_JMP | BPF_JA, next - SERVERS_AT - 1),
        EQUALS(SYS_kill, 1, 0),
        EQUALS(SYS_pidfd_send_signal, 0, 4),
        LOAD(args, 8),
        EQUALS(SIGTERM, 11, 0),
        EQUALS(SIGINT, 10, 0),
        EQUALS(SIGQUIT, 9, 10),
        EQUALS(SYS_bind, 8, 0),
        EQUALS(SYS_listen, 7, 0),
        EQUALS(SYS_exit_group, 0, 2),
        LOAD(instruction_pointer, 4),
        EQUALS(0, parts & CLOCK_FILTER_CLOCK && !is_supported_from("6.15") ? 4 : 5, 5),
        EQUALS(SYS_socket, 0, 4),
        LOAD(args, 0),
        EQUALS(AF_INET, 1, 0),
        EQUALS(AF_INET6, 0, 1),
        RETURN(SECCOMP_RET_USER_NOTIF),
        [HEAD_LENGTH + WAITS * WAIT_LENGTH] = RETURN(SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof(code) / sizeof(code[0]), .filter = code};
    const unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    /* Older kernels do not notify the listener when the last filtered process exits. */
    if (!is_supported_from("5.9"))
        return -ENOSYS;
    put_accesses(&code[ACCESSES_AT], parts & CLOCK_FILTER_CLOCK);
    for (size_t i = 0; i < WAITS; i++)
        put_wait(&code[HEAD_LENGTH + i * WAIT_LENGTH], &waits[i]);
    if (!(parts & CLOCK_FILTER_CLOCK))
        code[HEAD_LENGTH] = (struct sock_filter)RETURN(SECCOMP_RET_ALLOW);
    else if (MACHINE_ARCHITECTURE == 0)
        return -ENOSYS;
    long fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags | WAIT_KILLABLE_RECV, &program);
    if (fd < 0 && errno == EINVAL)
        fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
    return fd < 0 ? -errno : (int)fd;
}

bool clock_filter_is_wait(long number)
{
    for (size_t i = 0; i < WAITS; i++)
        if (number == (long)waits[i].number)
            return true;
    return false;
}

bool clock_filter_is_about_directory(long number)
{
    static const long calls[] = {CALL_MKDIR, CALL_RMDIR, SYS_mkdirat, SYS_unlinkat};
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++)
        if (number == calls[i])
            return true;
    return false;
}

bool clock_filter_is_open(long number)
{
    return number == CALL_OPEN || number == SYS_openat;
}

bool clock_filter_is_access(long number)
{
    static const long calls[] = {CALL_LINK, SYS_linkat, SYS_connect, SYS_sendto};
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++)
        if (number == calls[i])
            return true;
    return clock_filter_is_open(number) || clock_filter_is_rename(number);
}

bool clock_filter_is_in_program(uint64_t address)
{
    uint64_t upper = address >> 32;
    return upper == 0 || (upper >= PIE_BEGIN && upper < PIE_END);
}

bool clock_filter_is_rename(long number)
{
    if (number == CALL_RENAME)
        return true;
    return number == SYS_renameat || number == SYS_renameat2;
}
