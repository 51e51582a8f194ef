#include "proxy/clock/access_calls.h"

#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proxy/clock/clock_filter.h"

/* The result is short if the memory ends earlier. */
static size_t peek(const struct seccomp_notif *call, uint64_t address, void *buffer, size_t size)
{
    enum { PAGE_BYTES = 4096 };
    size_t rest = PAGE_BYTES - address % PAGE_BYTES, first = rest < size ? rest : size;
    struct iovec here = {buffer, size};
    struct iovec there[] = {{(void *)(uintptr_t)address, first},
                            {(void *)(uintptr_t)(address + first), size - first}};
    ssize_t length = process_vm_readv((pid_t)call->pid, &here, 1, there, 2, 0);
    return length < 0 ? 0 : (size_t)length;
}

/* `directory` is a descriptor of the caller, or AT_FDCWD. */
static bool describe(const struct seccomp_notif *call, int directory, const char *name,
                     unsigned kinds, struct access *access)
{
    char link[64], parent[ACCESS_PATH_MAX] = "";
    bool is_complete = *name == '/' || (*name == '@' && kinds == ACCESS_CALLS);
    if (directory == AT_FDCWD)
        snprintf(link, sizeof(link), "/proc/%u/cwd", call->pid);
    else
        snprintf(link, sizeof(link), "/proc/%u/fd/%d", call->pid, directory);
    *access = (struct access){.kinds = kinds};
    return (is_complete || readlink(link, parent, sizeof(parent) - 1) > 0) &&
           snprintf(access->path, ACCESS_PATH_MAX, "%s%s%s", parent, is_complete ? "" : "/", name) <
               ACCESS_PATH_MAX;
}

/* `arguments` begins with the directory if the call has one, and continues with the name. */
static bool read_file(const struct seccomp_notif *call, const __u64 *arguments, bool has_directory,
                      unsigned kinds, struct access *access)
{
    char name[ACCESS_PATH_MAX] = "";
    size_t length = kinds ? peek(call, arguments[has_directory], name, sizeof(name)) : 0;
    return memchr(name, 0, length) &&
           describe(call, has_directory ? (int)arguments[0] : AT_FDCWD, name, kinds, access);
}

static bool read_destination(const struct seccomp_notif *call, struct access *access)
{
    const __u64 *arguments = call->data.args + (call->data.nr == SYS_sendto ? 4 : 1);
    socklen_t size = (socklen_t)arguments[1];
    struct sockaddr_storage address;
    char name[ACCESS_NAME_MAX];
    return size <= sizeof(address) && peek(call, arguments[0], &address, size) == size &&
           access_name_socket(&address, size, name) &&
           describe(call, AT_FDCWD, name, ACCESS_CALLS, access);
}

size_t access_calls_read(const struct seccomp_notif *call, struct access accesses[ACCESS_CALLS_MAX])
{
    const __u64 *arguments = call->data.args;
    int number = call->data.nr;
    bool is_at = number == SYS_openat || number == SYS_renameat || number == SYS_renameat2 ||
                 number == SYS_linkat;
    if (number == SYS_connect || number == SYS_sendto)
        return read_destination(call, accesses);
    if (clock_filter_is_open(number))
        return read_file(call, arguments, is_at, access_classify_open((int)arguments[is_at + 1]),
                         accesses);
    size_t count = read_file(call, arguments, is_at, ACCESS_TAKES, accesses);
    return count + read_file(call, arguments + 1 + is_at, is_at, ACCESS_WRITES, accesses + count);
}
