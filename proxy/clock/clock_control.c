/* Theory of operation. The clock page is a file, because a node's processes are not children of
 * severd and must find it by name. It is never truncated, because a process that has it mapped
 * would die of SIGBUS at its next clock read. An existing page is therefore reused in place, under
 * the same lock as any other change.
 *
 * severd does not map the page itself, because another process might truncate the file. It keeps a
 * consistent copy, and writes each changed part to the file in turn. A mapping sees these writes in
 * the order of the calls. */
#include "proxy/clock/clock_control.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/text.h"

struct clock_page_file {
    int fd;
    struct clock_page page;   /* Between changes, its sequence is even and its copies are equal. */
    struct clock_shift shift; /* This is what the page holds, together with the rule's date. */
};

/* Writes one part of file->page to the file. A failure is ignored here, and the next clock_page_set
 * restores a truncated file. */
static void put(struct clock_page_file *file, const void *part, size_t size)
{
    off_t place = (const char *)part - (const char *)&file->page;
    (void)!pwrite(file->fd, part, size, place);
}

void clock_page_fill_copy(struct clock_page_copy *copy, const struct clock_shift *shift)
{
    copy->offset_ns = clock_add(shift->rule.offset_ns, shift->date_offset_ns);
    copy->drift_ppb = shift->rule.drift_ppb;
    copy->strobe_ns = shift->rule.strobe_ns;
    copy->every_ns = shift->rule.every_ns;
    copy->step_ns = shift->rule.step_ns;
    copy->after_ns = shift->rule.after_ns;
    copy->slew_ppb = shift->rule.slew_ppb;
    copy->since_ns = shift->since_ns;
    copy->carried_ns = shift->carried_ns;
}

static void put_copy(struct clock_page_file *file, int number, const struct clock_shift *shift)
{
    struct clock_page_copy *copy = &file->page.copies[number];
    clock_page_fill_copy(copy, shift);
    put(file, copy, sizeof(*copy));
}

/* Advances the sequence, which directs readers to the other copy. */
static void switch_copy(struct clock_page_file *file)
{
    file->page.sequence++;
    put(file, &file->page.sequence, sizeof(file->page.sequence));
}

static void write_shift(struct clock_page_file *file, const struct clock_shift *shift)
{
    switch_copy(file);
    put_copy(file, 0, shift);
    switch_copy(file);
    put_copy(file, 1, shift);
}

/* Repairs the page of a writer that may have died in write_shift. With an odd sequence, copy 0 may
 * be torn and copy 1 is consistent; with an even one, it is the reverse. The torn copy is rewritten
 * before any reader is directed to it. */
static void finish_change(struct clock_page_file *file)
{
    struct clock_shift whole = clock_page_read(&file->page);
    bool odd = file->page.sequence & 1;
    put_copy(file, odd ? 0 : 1, &whole);
    if (odd)
        switch_copy(file);
}

/* Restores a truncated file, because processes that have it mapped would die of SIGBUS. */
static void restore(struct clock_page_file *file)
{
    struct stat status;
    if (fstat(file->fd, &status) || status.st_size >= CLOCK_PAGE_SIZE)
        return;
    put(file, &file->page, sizeof(file->page));
    posix_fallocate(file->fd, 0, CLOCK_PAGE_SIZE);
}

void clock_page_set(struct clock_page_file *file, const struct clock_rule *rule, int64_t now_ns)
{
    restore(file);
    if (clock_shift_set(&file->shift, rule, now_ns))
        write_shift(file, &file->shift);
}

/* Returns the reason why an existing file cannot be reused, or NULL if it can. */
static const char *refusal(int fd)
{
    struct stat status;
    if (fstat(fd, &status))
        return strerror(errno);
    if (!S_ISREG(status.st_mode) || status.st_size != CLOCK_PAGE_SIZE)
        return "the path exists but is not a clock file: remove it, or give severd another "
               "--run-dir";
    return status.st_uid == geteuid() && status.st_nlink == 1
               ? NULL
               : "the file belongs to another user: remove it, or give severd another --run-dir";
}

/* Creates the file, or opens an existing page that belongs to this user. */
[[nodiscard]]
static int open_page(int directory, const char *name, struct error *error)
{
    int fd = openat(directory, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0644);
    bool taken_over = fd < 0 && errno == EEXIST;
    if (taken_over)
        fd = openat(directory, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return error_set_at(error, -errno, name, "cannot create the clock file: %s",
                            strerror(errno));
    const char *reason = taken_over ? refusal(fd) : NULL;
    if (reason) {
        close(fd);
        return error_set_at(error, -EEXIST, name, "%s", reason);
    }
    /* The node's processes must be able to read the page, regardless of the umask. Its disk space
     * is allocated now, because a full disk would otherwise cause SIGBUS at the first read. */
    int code = fchmod(fd, 0644) ? -errno : -posix_fallocate(fd, 0, CLOCK_PAGE_SIZE);
    if (code) {
        close(fd);
        if (!taken_over)
            unlinkat(directory, name, 0);
        return error_set_at(error, code, name, "cannot create the clock file: %s", strerror(-code));
    }
    return fd;
}

/* Works like open_page, but replaces a page in the previous format, whose readers would
 * misinterpret the current one. */
[[nodiscard]]
static int open_current_page(int directory, const char *name, struct error *error)
{
    const uint64_t earlier = UINT64_C(0x31304b4c43565321); /* "!SVCLK01" */
    uint64_t magic = 0;
    int fd = open_page(directory, name, error);
    if (fd < 0 || pread(fd, &magic, sizeof(magic), 0) != sizeof(magic) || magic != earlier)
        return fd;
    close(fd);
    unlinkat(directory, name, 0);
    return open_page(directory, name, error);
}

int clock_page_create(int directory, const char *name, struct clock_page_file **made,
                      struct error *error)
{
    int fd = open_current_page(directory, name, error);
    if (fd < 0)
        return fd;
    struct clock_page_file *file = memory_allocate_zeroed(1, sizeof(*file));
    file->fd = fd;
    ssize_t got = pread(fd, &file->page, sizeof(file->page), 0);
    uint64_t magic = file->page.magic;
    if (got != sizeof(file->page) || (magic != 0 && magic != CLOCK_PAGE_MAGIC)) {
        close(fd);
        free(file);
        return error_set_at(error, -EEXIST, name,
                            "the clock file belongs to another version of severd: remove it");
    }
    finish_change(file);
    file->shift = clock_page_read(&file->page);
    clock_page_set(file, &(struct clock_rule){0}, 0);
    file->page.magic = CLOCK_PAGE_MAGIC;
    put(file, &file->page.magic, sizeof(file->page.magic));
    *made = file;
    return 0;
}

void clock_page_destroy(struct clock_page_file *file, int directory, const char *name)
{
    if (!file)
        return;
    clock_page_set(file, &(struct clock_rule){0}, 0);
    close(file->fd);
    free(file);
    if (name)
        unlinkat(directory, name, 0);
}
