/* disk DIRECTORY SEVER_DISK: measures the CPU time of a write of 100 bytes, on ext4 and through
 * sever-disk. The two take short turns, so that the machine's load affects both alike. */
#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <time.h>

#include "tests/bench/lib/load.h"
#include "tests/lib/disk_mount.h"

enum { TURNS = 10, WRITES = 200, RECORD = 100 };

static struct disk_mount disk;

static double cpu_us(void)
{
    unsigned long long server_ns = 0;
    char text[128];
    snprintf(text, sizeof(text), "/proc/%d/schedstat", (int)disk.server);
    FILE *file = fopen(text, "r");
    if (!file || !fgets(text, sizeof(text), file) || !(server_ns = strtoull(text, NULL, 10)))
        load_fail("cannot read the server's CPU time");
    fclose(file);
    return (double)server_ns / 1e3 + (double)clock() * 1e6 / CLOCKS_PER_SEC;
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
    for (int turn = 0; turn < 2 * TURNS; turn++) {
        double before_us = cpu_us();
        write_records(fds[turn % 2], WRITES, synced);
        total_us[turn % 2] += cpu_us() - before_us;
    }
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
    measure("append", false, true);
    measure("overwrite", true, true);
    measure("unsynced", false, false);
    return disk_mount_stop(&disk) != 0;
}
