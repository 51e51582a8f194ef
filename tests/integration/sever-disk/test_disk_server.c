/* sever-disk behind a real mount: what reaches the model from the kernel, and what is left in the
 * host's directory afterwards. The unit tests of chaos/disk cover the model's rules. */
#include "tests/lib/test.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/statvfs.h>

#include "proxy/base/monotonic.h"
#include "tests/lib/disk_mount.h"
#include "tests/lib/files.h"
#include "tests/lib/kernel.h"

#define OK(call) assert_return_code(call, errno)
#define FAILS(call, code) assert_int_equal((call) < 0 ? errno : 0, code)
#define inject(...) ask((struct disk_request){.command = DISK_INJECT, .fault = {__VA_ARGS__}})
#define HOUR_NS (3600 * NS_PER_S)

static char program[PATH_MAX], directory[32];
static int unavailable; /* an errno */
static struct disk_mount disk;

static int set_up(void **state)
{
    (void)state;
    snprintf(directory, sizeof(directory), "/tmp/sever-disk-XXXXXX");
    return !files_begin(directory) || chdir(directory) || mkdir("host", 0755);
}

static int tear_down(void **state)
{
    (void)state;
    int status = disk.server ? disk_mount_stop(&disk) : 0;
    return status || chdir("/") || files_end(directory);
}

static void need_fuse(void)
{
    if (!unavailable)
        return;
    skip_because("cannot mount a FUSE file system: %s", strerror(unavailable));
}

static void start(const char *names)
{
    need_fuse();
    assert_true(disk_mount_start(&disk, program, names, "1MiB"));
}

static struct disk_response call(struct disk_request request)
{
    struct disk_response response;
    assert_int_equal(send(disk.control, &request, sizeof(request), 0), sizeof(request));
    assert_int_equal(recv(disk.control, &response, sizeof(response), 0), sizeof(response));
    assert_int_equal(response.code, 0);
    return response;
}

static struct disk_effect ask(struct disk_request request)
{
    return call(request).effect;
}

static struct disk_effect power_off(void)
{
    struct disk_effect effect = inject(.kind = DISK_POWER_OFF);
    assert_int_equal(disk_mount_stop(&disk), 0);
    FAILS(access("host/.sever-disk", F_OK), ENOENT);
    return effect;
}

/* Appends to the file. Returns 0 or an errno. */
static int put(const char *path, const char *text, int flags)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | flags, 0644);
    int code = fd < 0 || write(fd, text, strlen(text)) < 0 ? errno : 0;
    if (fd >= 0)
        close(fd);
    return code;
}

static const char *get(const char *path)
{
    static char text[64];
    memset(text, 0, sizeof(text));
    int fd = open(path, O_RDONLY);
    if (fd < 0)
        return "missing";
    OK(read(fd, text, sizeof(text) - 1));
    close(fd);
    return text;
}

static struct stat status_of(const char *path)
{
    struct stat status;
    OK(lstat(path, &status));
    return status;
}

static void existing_files_are_durable_and_remain_after_the_server_ends(void **state)
{
    (void)state;
    need_fuse();
    OK(mkdir("host/data", 0750));
    put("host/data/old", "old", 0);
    put("host/removed", "x", 0);
    OK(link("host/data/old", "host/hard") | symlink("data/old", "host/soft"));
    start("ext4");
    assert_string_equal(get("disk/soft"), "old");
    assert_string_equal(get("disk/.sever-disk"), "missing");
    put("disk/hard", "er", 0);
    OK(unlink("disk/removed") | rename("disk/data", "disk/moved") | mkfifo("disk/pipe", 0600));
    OK(chmod("disk/hard", 0400) | symlink("hard", "disk/new"));
    OK(utimensat(AT_FDCWD, "disk/hard", (struct timespec[]){{1, 2}, {3, 4}}, 0));
    put("host/foreign", "foreign", 0);
    OK(kill(disk.server, SIGTERM));
    assert_int_equal(disk_mount_stop(&disk), 0);

    assert_string_equal(get("host/moved/old"), "older");
    assert_string_equal(get("host/new"), "older");
    assert_string_equal(get("host/foreign"), "foreign");
    FAILS(access("host/removed", F_OK) & access("host/data", F_OK), ENOENT);
    assert_int_equal(status_of("host/hard").st_nlink, 2);
    assert_int_equal(status_of("host/hard").st_mode, S_IFREG | 0400);
    assert_int_equal(status_of("host/hard").st_mtim.tv_sec, 3);
    assert_int_equal(status_of("host/moved").st_mode, S_IFDIR | 0750);
    assert_true(S_ISFIFO(status_of("host/pipe").st_mode));
}

static void every_way_to_sync_makes_data_durable(void **state)
{
    (void)state;
    start("ext4");
    put("disk/everything", "kept", 0);
    int root = open("disk", O_RDONLY);
    OK(ioctl(root, DISK_IOCTL_SYNC) | close(root));
    put("disk/dsync", "kept", O_DSYNC);
    put("disk/dsync", " lost", 0);

    int fd = open("disk/mapped", O_RDWR | O_CREAT, 0644);
    OK(ftruncate(fd, DISK_PAGE));
    char *page = mmap(NULL, DISK_PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    snprintf(page, DISK_PAGE, "kept");
    OK(msync(page, DISK_PAGE, MS_SYNC) | close(fd));
    for (int synced = 0; synced < 2; synced++) {
        fd = open(synced ? "disk/direct-dsync" : "disk/direct",
                  O_WRONLY | O_CREAT | O_DIRECT | (synced ? O_DSYNC : 0), 0644);
        assert_int_equal(write(fd, page, DISK_PAGE), DISK_PAGE);
        close(fd);
    }
    snprintf(page, DISK_PAGE, "gone");
    munmap(page, DISK_PAGE);

    assert_int_equal(power_off().bytes, 5 + 4 + DISK_PAGE);
    assert_string_equal(get("host/everything"), "kept");
    assert_string_equal(get("host/dsync"), "kept");
    assert_string_equal(get("host/mapped"), "kept");
    assert_string_equal(get("host/direct-dsync"), "kept");
    assert_string_equal(get("host/direct"), "");
}

static void a_synchronous_write_syncs_its_range_and_fsync_the_whole_file(void **state)
{
    (void)state;
    static char bytes[3 << 18]; /* The kernel splits this write into several requests. */
    memset(bytes, 'x', sizeof(bytes));
    for (int syncs = 0; syncs < 2; syncs++) {
        start("ext4");
        put("disk/db", "head", O_TRUNC);
        int fd = open("disk/db", O_WRONLY | O_DSYNC);
        assert_int_equal(pwrite(fd, bytes, sizeof(bytes), DISK_PAGE), sizeof(bytes));
        if (syncs)
            OK(fdatasync(fd));
        close(fd);
        assert_int_equal(power_off().bytes, syncs ? 0 : 4);
        assert_string_equal(get("host/db"), syncs ? "head" : "");
        OK(unlink("host/db"));
    }
}

static void strict_names_need_an_fsync_of_the_directory(void **state)
{
    (void)state;
    start("posix");
    put("disk/first", "kept", O_SYNC);
    int root = open("disk", O_RDONLY);
    OK(fsync(root));
    close(root);
    put("disk/second", "lost", O_SYNC);
    assert_string_equal(power_off().files[0].path, "second");
    assert_string_equal(get("host/first"), "kept");
    assert_string_equal(get("host/second"), "missing");
}

static void data_beyond_the_memory_bound_is_written_back(void **state)
{
    (void)state;
    static char bytes[3 << 19];
    memset(bytes, 'x', sizeof(bytes) - 1);
    put("host/large", "", 0);
    start("ext4");
    put("disk/large", bytes, 0);
    struct disk_effect effect = power_off();
    assert_in_range(effect.bytes, 1, 1 << 20);
    assert_int_equal(status_of("host/large").st_size, effect.counters.written_back_bytes);
    assert_int_equal(effect.counters.written_back_bytes + effect.bytes, strlen(bytes));
}

static void locks_holes_and_unlinked_files_work(void **state)
{
    (void)state;
    start("ext4");
    int fd = open("disk/file", O_RDWR | O_CREAT, 0644), other = open("disk/file", O_RDWR);
    struct flock lock = {.l_type = F_WRLCK};
    OK(flock(fd, LOCK_EX) | fcntl(fd, F_OFD_SETLK, &lock));
    FAILS(flock(other, LOCK_EX | LOCK_NB), EWOULDBLOCK);
    FAILS(fcntl(other, F_OFD_SETLK, &lock), EAGAIN);
    OK(write(fd, "abcdef", 6));
    OK(pwrite(fd, "z", 1, (off_t)1 << 33));
    OK(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 3, 10));
    FAILS(ftruncate(fd, (off_t)1 << 50), EFBIG);
    OK(fsync(fd));
    OK(unlink("disk/file"));
    char byte = 0;
    OK(pread(other, &byte, 1, (off_t)1 << 33));
    assert_int_equal(byte, 'z');
    OK(close(fd) | close(other));
    power_off();
    assert_string_equal(get("host/file"), "abc");
    assert_int_equal(status_of("host/file").st_size, ((off_t)1 << 33) + 1);
    assert_compare(status_of("host/file").st_blocks, <, 10000);
}

static void errors_and_damage_reach_the_program(void **state)
{
    (void)state;
    start("ext4");
    put("disk/log", "abcd", 0);
    inject(.kind = DISK_FULL);
    struct statvfs space;
    OK(statvfs("disk", &space));
    assert_int_equal(space.f_bavail, 0);
    assert_int_equal(ask((struct disk_request){.command = DISK_COUNT}).counters.affected, 0);
    assert_int_equal(put("disk/log", "x", 0), ENOSPC);
    FAILS(mkdir("disk/new", 0700), ENOSPC);
    inject(.kind = DISK_WRITE_ERROR);
    assert_int_equal(put("disk/log", "x", 0), EIO);
    inject(.kind = DISK_FSYNC_ERROR);
    assert_int_equal(put("disk/log", "e", O_DSYNC), EIO);
    inject(.kind = DISK_HEALTHY);
    assert_int_equal(put("disk/log", "f", 0), 0);

    assert_string_equal(get("disk/log"), "abcdef"); /* The kernel's cache must not hide damage. */
    assert_int_equal(status_of("disk/log").st_size, 6);
    inject(.kind = DISK_TRUNCATE, .bytes = 4);
    assert_int_equal(status_of("disk/log").st_size, 2);
    assert_string_equal(get("disk/log"), "ab");
    inject(.kind = DISK_CORRUPT, .bytes = 2);
    assert_string_equal(get("disk/log"), "\x9e\x9d");
}

static void a_failed_overwrite_is_gone_when_the_file_is_opened_again(void **state)
{
    (void)state;
    put("host/log", "old", 0);
    start("ext4");
    int fd = open("disk/log", O_RDWR);
    assert_string_equal(get("disk/log"), "old");
    inject(.kind = DISK_WRITE_ERROR);
    FAILS(pwrite(fd, "new", 3, 0), EIO);
    OK(close(fd));
    assert_string_equal(get("disk/log"), "old");
}

static void closing_a_mapped_file_does_not_write_it(void **state)
{
    (void)state;
    if (!kernel_is_from(5, 16))
        skip_because("this needs Linux 5.16");
    put("host/shared", "old", 0);
    start("ext4");
    int fd = open("disk/shared", O_RDWR);
    char *bytes = mmap(NULL, 3, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert_ptr_not_equal(bytes, MAP_FAILED);
    inject(.kind = DISK_WRITE_ERROR);
    bytes[0] = 'x';
    OK(close(fd));
    FAILS(msync(bytes, 3, MS_SYNC), EIO);
    OK(munmap(bytes, 3));
}

/* A server that forks for each connection opens its shared mappings again and again. */
static void opening_a_file_keeps_its_cached_pages(void **state)
{
    (void)state;
    put("host/shared", "old", 0);
    start("ext4");
    int fd = open("disk/shared", O_RDWR);
    assert_string_equal(get("disk/shared"), "old");
    ask((struct disk_request){.command = DISK_MARK, .mark = 1, .during = {1, INT64_MAX}});
    assert_string_equal(get("disk/shared"), "old");
    struct disk_response response;
    OK(send(disk.control, &(struct disk_request){.command = DISK_COUNT},
            sizeof(struct disk_request), 0));
    OK(recv(disk.control, &response, sizeof(response), 0));
    assert_int_equal(response.usage.read_marks, 0);
    close(fd);
}

static void ignore(int number)
{
    (void)number;
}

/* Starts a process that uses the file "slow", and returns when the fault has delayed it. */
static pid_t start_delayed(enum disk_fault_kind kind)
{
    inject(.kind = kind, .delay_ns = HOUR_NS, .path = "slow");
    pid_t pid = fork();
    if (!pid) {
        sigaction(SIGURG, &(struct sigaction){.sa_handler = ignore}, NULL);
        _exit(kind == DISK_SLOW_READ ? get("disk/slow")[0] != 'x' : put("disk/slow", "x", O_DSYNC));
    }
    while (!ask((struct disk_request){.command = DISK_COUNT}).counters.affected) {
        assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
        poll(NULL, 0, 1);
    }
    return pid;
}

static int exit_status(pid_t pid)
{
    int status;
    OK(waitpid(pid, &status, 0));
    return status;
}

static void a_slow_operation_stalls_no_other(void **state)
{
    (void)state;
    put("host/slow", "x", 0);
    start("ext4");
    for (enum disk_fault_kind kind = DISK_SLOW_READ; kind <= DISK_SLOW_FSYNC; kind++) {
        pid_t pid = start_delayed(kind);
        OK(kill(pid, SIGURG)); /* A harmless signal must not end the operation. */
        assert_int_equal(put("disk/fast", "y", O_DSYNC), 0);
        assert_int_equal(get("disk/fast")[0], 'y');
        assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
        ask((struct disk_request){.command = DISK_HURRY});
        assert_int_equal(exit_status(pid), 0);
    }
    inject(.kind = DISK_SLOW_FSYNC, .delay_ns = 30 * NS_PER_MS);
    uint64_t start_ns = monotonic_now_ns();
    assert_int_equal(put("disk/fast", "y", O_DSYNC), 0);
    assert_compare(monotonic_now_ns() - start_ns, >=, 30 * NS_PER_MS);

    pid_t pid = start_delayed(DISK_SLOW_FSYNC);
    assert_int_equal(power_off().bytes, 1);
    assert_int_not_equal(exit_status(pid), 0);
    assert_string_equal(get("host/slow"), "xxx");
}

/* The kernel's syncfs does not wait for the pages that it sends, so the server has to. */
static void await_stop(void)
{
    while (!call((struct disk_request){.command = DISK_COUNT}).usage.progress.has_stopped)
        sched_yield();
}

/* Sends SIGKILL to a process whose write has stopped the disk. It syncs with `flags` or fsync. */
static pid_t kill_writer(const char *path, int flags, enum disk_operation during)
{
    put(path, "", 0);
    ask((struct disk_request){.command = DISK_SETTLE});
    ask((struct disk_request){.command = DISK_AIM, .fault.aim.during = during});
    pid_t pid = fork();
    if (pid == 0) {
        int fd = open(path, O_WRONLY | flags);
        _exit(write(fd, "x", 1) != 1 || fsync(fd) || pause());
    }
    await_stop();
    OK(kill(pid, SIGKILL));
    return pid;
}

static void an_aimed_kill_interrupts_fsync_but_no_synchronous_write(void **state)
{
    (void)state;
    static const int flags[] = {0, O_SYNC, O_DSYNC};
    for (size_t i = 0; i < 6; i++) {
        start("ext4");
        pid_t pid = kill_writer("disk/log", flags[i / 2], i % 2 ? DISK_SYNC : DISK_WRITE);
        ask((struct disk_request){.command = DISK_ABANDON});
        assert_int_equal(waitpid(pid, NULL, 0), pid);
        assert_string_equal(get("disk/log"), "x");
        power_off();
        assert_string_equal(get("host/log"), flags[i / 2] ? "x" : "");
        OK(unlink("host/log"));
    }
}

/* The kernel drops the fsync request of a thread that was killed while its write was delayed. */
static void a_kill_during_a_slow_synchronous_write_leaves_it_durable(void **state)
{
    (void)state;
    put("host/log", "", 0);
    start("ext4");
    inject(.kind = DISK_SLOW_WRITE, .delay_ns = HOUR_NS);
    pid_t pid = fork();
    if (pid == 0)
        _exit(put("disk/log", "x", O_SYNC));
    while (!ask((struct disk_request){.command = DISK_COUNT}).counters.affected)
        sched_yield();
    OK(kill(pid, SIGKILL));
    ask((struct disk_request){.command = DISK_HURRY});
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_string_equal(get("disk/log"), "x");
    power_off();
    assert_string_equal(get("host/log"), "x");
}

static void a_file_system_sync_waits_for_delayed_writes(void **state)
{
    (void)state;
    start("ext4");
    int root = open("disk", O_RDONLY);
    inject(.kind = DISK_SLOW_WRITE, .delay_ns = 100 * NS_PER_MS);
    pid_t pid = fork();
    if (!pid)
        _exit(put("disk/slow", "x", 0));
    while (!ask((struct disk_request){.command = DISK_COUNT}).counters.affected)
        poll(NULL, 0, 1);
    OK(ioctl(root, DISK_IOCTL_SYNC) | close(root));
    assert_int_equal(exit_status(pid), 0);
    power_off();
    assert_string_equal(get("host/slow"), "x");
}

static void a_directory_that_is_in_use_is_refused(void **state)
{
    (void)state;
    need_fuse();
    int lock = open("host", O_RDONLY | O_CLOEXEC);
    OK(flock(lock, LOCK_EX) | mkdir("host/.sever-disk", 0700));
    put("host/.sever-disk/2", "data", 0);
    assert_false(disk_mount_start(&disk, program, "ext4", "1MiB"));
    int status = disk_mount_stop(&disk);
    assert_int_equal(WEXITSTATUS(status), 1);
    assert_string_equal(get("host/.sever-disk/2"), "data");
    close(lock);
}

static void the_server_fails_when_the_host_disk_is_full(void **state)
{
    (void)state;
    need_fuse();
    OK(mount("small", "host", "tmpfs", 0, "size=1"));
    start("ext4");
    int first = put("disk/first", "x", O_DSYNC), second = put("disk/second", "x", O_DSYNC);
    OK(unlink("disk/second"));
    int status = disk_mount_stop(&disk);
    OK(umount("host"));
    assert_int_equal(first, 0);
    assert_int_equal(second, ENOSPC);
    assert_int_equal(WEXITSTATUS(status), 1);
}

static void a_file_with_a_hard_link_elsewhere_is_not_changed(void **state)
{
    (void)state;
    need_fuse();
    put("fixture", "old", 0);
    put("host/later", "old", 0);
    put("host/mode", "old", 0);
    OK(truncate("fixture", 1 << 30) | link("fixture", "host/one") | link("fixture", "host/two"));
    start("ext4");
    OK(link("host/later", "backup") | link("host/mode", "mode"));
    assert_int_equal(put("disk/one", "new", O_SYNC) | put("disk/later", "er", O_SYNC), 0);
    OK(chmod("disk/mode", 0700));
    power_off();
    assert_int_equal(status_of("fixture").st_size, 1 << 30);
    assert_int_equal(status_of("host/two").st_size, (1 << 30) + 3);
    assert_compare(status_of("host/two").st_blocks, <, 10000);
    assert_string_equal(get("host/two"), "old");
    assert_string_equal(get("backup"), "old");
    assert_string_equal(get("host/later"), "older");
    assert_int_equal(status_of("mode").st_mode & S_IXUSR, 0);
}

static void files_are_not_written_back_into_a_mount(void **state)
{
    (void)state;
    need_fuse();
    OK(mkdir("host/data", 0755) | mkdir("fixtures", 0700));
    put("host/data/file", "node", 0);
    put("fixtures/file", "user", 0);
    start("ext4");
    OK(mount("fixtures", "host/data", NULL, MS_BIND, NULL));
    int status = disk_mount_stop(&disk);
    OK(umount("host/data"));
    assert_int_not_equal(status, 0);
    assert_string_equal(get("fixtures/file"), "user");
    assert_int_equal(status_of("fixtures").st_mode, S_IFDIR | 0700);
}

static void a_file_that_is_a_mount_is_refused(void **state)
{
    (void)state;
    need_fuse();
    put("host/file", "node", 0);
    put("fixture", "user", 0);
    OK(mount("fixture", "host/file", NULL, MS_BIND, NULL));
    assert_false(disk_mount_start(&disk, program, "ext4", "1MiB"));
    assert_int_not_equal(disk_mount_stop(&disk), 0);
    OK(umount("host/file"));
}

static void requests_and_sigterm_interrupt_a_blocking_read(void **state)
{
    (void)state;
    setenv("SEVER_BUSY_POLL", "0", 1);
    start("ext4");
    unsetenv("SEVER_BUSY_POLL");
    for (unsigned syncs = 0; syncs < 50; syncs++) {
        if (syncs % 10 == 0)
            assert_int_equal(ask((struct disk_request){.command = DISK_COUNT}).counters.syncs,
                             syncs);
        assert_int_equal(put("disk/file", "x", O_SYNC), 0);
    }
    OK(kill(disk.server, SIGTERM));
    assert_int_equal(poll(&(struct pollfd){disk.control, POLLIN, 0}, 1, 30000), 1);
    assert_int_equal(status_of("host/file").st_size, 50);
}

int main(void)
{
    char built[PATH_MAX];
    files_find_built("bin/sever-disk", built, sizeof(built));
    if (!realpath(built, program))
        return 1;
    umask(022);
    unavailable = disk_mount_prepare() ? 0 : errno;
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(existing_files_are_durable_and_remain_after_the_server_ends),
        TEST(every_way_to_sync_makes_data_durable),
        TEST(a_synchronous_write_syncs_its_range_and_fsync_the_whole_file),
        TEST(strict_names_need_an_fsync_of_the_directory),
        TEST(data_beyond_the_memory_bound_is_written_back),
        TEST(locks_holes_and_unlinked_files_work),
        TEST(errors_and_damage_reach_the_program),
        TEST(a_failed_overwrite_is_gone_when_the_file_is_opened_again),
        TEST(closing_a_mapped_file_does_not_write_it),
        TEST(opening_a_file_keeps_its_cached_pages),
        TEST(a_slow_operation_stalls_no_other),
        TEST(an_aimed_kill_interrupts_fsync_but_no_synchronous_write),
        TEST(a_kill_during_a_slow_synchronous_write_leaves_it_durable),
        TEST(a_file_system_sync_waits_for_delayed_writes),
        TEST(a_directory_that_is_in_use_is_refused),
        TEST(the_server_fails_when_the_host_disk_is_full),
        TEST(a_file_with_a_hard_link_elsewhere_is_not_changed),
        TEST(files_are_not_written_back_into_a_mount),
        TEST(a_file_that_is_a_mount_is_refused),
        TEST(requests_and_sigterm_interrupt_a_blocking_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
