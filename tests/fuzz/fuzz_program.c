/* Fuzzes the clock tracer's inspection of a file that a node executes. */
#include "tests/fuzz/fuzz.h"

#include <elf.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proxy/clock/clock_program.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    int fd = memfd_create("program", 0);
    require(write(fd, bytes, size) == (ssize_t)size);
    struct clock_program program = clock_program_inspect(fd);
    if (program.entry || program.is_static || program.is_go || program.is_movable)
        require(size > SELFMAG && memcmp(bytes, ELFMAG, SELFMAG) == 0);
    close(fd);
    return 0;
}
