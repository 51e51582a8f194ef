/* disk DIRECTORY SEVER_DISK: measures the CPU time of a write of 100 bytes, on ext4 and through
 * sever-disk. The two take short turns, so that the machine's load affects both alike. The time is
 * that of the writer, the server, and the kernel's threads for journals and block devices. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <time.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel_file.h"
#include "tests/bench/lib/load.h"
#include "tests/lib/disk_mount.h"

enum { TURNS = 10, WRITES = 1000, RECORD = 100 };

static struct disk_mount disk;
static pid_t *workers; /* the kernel's threads */
static size_t worker_count;

/* Returns "" if the process has ended. The result is valid until the next call. */
static const char *read_proc(pid_t pid, const char *name)
{
    static char text[128];
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    return kernel_file_read(path, text, sizeof(text));
}

/* The kernel brings this figure up to date when the process goes to sleep. */
static double process_us(pid_t pid)
{
    return strtod(read_proc(pid, "schedstat"), NULL) / 1e3;
}

static void find_workers(void)
{
    glob_t found;
    if (process_us(disk.server) <= 0 || glob("/proc/[0-9]*", 0, NULL, &found))
        load_fail("cannot read the server's CPU time");
    for (size_t i = 0; i < found.gl_pathc; i++) {
        pid_t pid = (pid_t)strtol(found.gl_pathv[i] + strlen("/proc/"), NULL, 10);
        const char *name = read_proc(pid, "comm");
        if (strstr(name, "jbd2/") || strstr(name, "kblockd"))
            ARRAY_APPEND(workers, worker_count, pid);
    }
    globfree(&found);
}

static double cpu_us(void)
{
    double us = (double)clock() * 1e6 / CLOCKS_PER_SEC;
    for (size_t i = 0; i < worker_count; i++)
        us += process_us(workers[i]);
    return us;
}

static void write_records(int fd, int count, bool synced)
{
    static const char record[RECORD] = "record";
    for (int i = 0; i < count; i++)
        if (write(fd, record, RECORD) != RECORD || (synced && fdatasync(fd)))
            load_fail("cannot write");
}

static void measure(const char *name, bool overwrite, bool synced)
{
    static const char *const paths[] = {"plain", "disk/file"}, *const targets[] = {"ext4", "fuse"};
    int fds[2];
    double total_us[2] = {0};
    for (int i = 0; i < 2; i++) {
        fds[i] = open(paths[i], O_WRONLY | O_CREAT | O_TRUNC, 0600);
        write_records(fds[i], overwrite ? TURNS * WRITES : 0, false);
        if (fsync(fds[i]) || lseek(fds[i], 0, SEEK_SET))
            load_fail(paths[i]);
    }
    /* The server may still be running after its turn. Its time is therefore taken over all turns,
     * and ext4 has the last one. */
    total_us[1] = -process_us(disk.server);
    for (int turn = 1; turn <= 2 * TURNS; turn++) {
        double before_us = cpu_us();
        write_records(fds[turn % 2], WRITES, synced);
        total_us[turn % 2] += cpu_us() - before_us;
    }
    total_us[1] += process_us(disk.server);
    for (int i = 0; i < 2; i++) {
        printf("%s %s_us %.1f\n", name, targets[i], total_us[i] / (TURNS * WRITES));
        close(fds[i]);
    }
    printf("%s ratio %.2f\n", name, total_us[1] / total_us[0]);
}

int main(int argc, char **argv)
{
    char program[PATH_MAX];
    struct statfs host;
    if (argc != 3 || !realpath(argv[2], program) || chdir(argv[1]) || statfs(".", &host))
        load_fail("usage: disk DIRECTORY SEVER_DISK");
    errno = 0;
    if (host.f_type != EXT4_SUPER_MAGIC)
        load_fail("set TMPDIR to a directory on ext4");
    if (!disk_mount_prepare() || !disk_mount_start(&disk, program, "ext4", "64MiB"))
        load_fail("cannot mount a FUSE file system");
    find_workers();
    measure("append", false, true);
    measure("overwrite", true, true);
    measure("unsynced", false, false);
    free(workers);
    return disk_mount_stop(&disk) != 0;
}
