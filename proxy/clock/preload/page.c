/* Maps the clock page with raw system calls. The replacement vDSO has no libc, and libc's open is a
 * cancellation point, which reading the clock must not be. */
#include <fcntl.h>
#include <sys/mman.h>

#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/preload/preload.h"

static const struct clock_page *map_file(long fd, const void *address, const char **reason)
{
    uint64_t magic = 0;
    *reason = "the file is not a clock file (wrong size)";
    if (kernel_call(SYS_lseek, fd, 0, SEEK_END, 0, 0, 0) != CLOCK_PAGE_SIZE)
        return NULL;
    *reason = "the file is not a clock file (wrong magic number)";
    kernel_call(SYS_pread64, fd, (long)&magic, sizeof(magic), 0, 0, 0);
    if (magic != CLOCK_PAGE_MAGIC)
        return NULL;
    *reason = "cannot map the clock file";
    long page = kernel_call(CALL_MMAP, (long)address, CLOCK_PAGE_SIZE, PROT_READ,
                            MAP_SHARED | (address ? MAP_FIXED : 0), fd, 0);
    return page < 0 && page > -4096 ? NULL : (const struct clock_page *)page;
}

const struct clock_page *preload_map_page(const char *path, const void *address,
                                          const char **reason)
{
    long fd =
        kernel_call(SYS_openat, AT_FDCWD, (long)path, O_RDONLY | O_CLOEXEC | O_NONBLOCK, 0, 0, 0);
    *reason = "cannot open the clock file";
    if (fd < 0)
        return NULL;
    const struct clock_page *page = map_file(fd, address, reason);
    kernel_call(SYS_close, fd, 0, 0, 0, 0, 0);
    return page;
}
