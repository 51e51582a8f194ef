/* The guest runs the same program as the host, so the file is a plain copy of the memory. */
#include "chaos/run/guest/virtual_lessons.h"

#include <fcntl.h>
#include <unistd.h>

#include "chaos/run/lessons.h"
#include "chaos/run/watch.h"
#include "proxy/base/kernel.h"

#define LESSONS_FILE "lessons.bin"

static struct {
    struct run_lessons lessons;
    struct run_watch watch;
} learned;

void virtual_lessons_attach(struct run_options *options)
{
    options->lessons = &learned.lessons;
    options->watch = &learned.watch;
    options->ends_at_lag = options->protects_files = true;
}

void virtual_lessons_write(struct run_context *context)
{
    struct text content = {0};
    struct error error = {0};
    text_append_bytes(&content, (const char *)&learned, sizeof(learned));
    if (report_write_file(&context->report, LESSONS_FILE, &content, &error) < 0)
        report_set_run_error(&context->report, &error);
    text_free(&content);
}

static void add_reactions(const struct steady_memory *earlier, struct steady_memory *sum)
{
    if (earlier->failover_ns > sum->failover_ns)
        sum->failover_ns = earlier->failover_ns;
    if (earlier->reaction_ns > sum->reaction_ns)
        sum->reaction_ns = earlier->reaction_ns;
    sum->has_waited |= earlier->has_waited;
}

void virtual_lessons_take(int directory_fd, const char *run, struct run_lessons *lessons,
                          struct run_watch *watch)
{
    struct text path = {0};
    text_append(&path, "%s/" LESSONS_FILE, run);
    int fd = openat(directory_fd, text_get(&path), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && read(fd, &learned, sizeof(learned)) == sizeof(learned)) {
        add_reactions(&lessons->reactions, &learned.lessons.reactions);
        learned.lessons.shows_leader |= lessons->shows_leader;
        *lessons = learned.lessons;
        *watch = learned.watch;
        unlinkat(directory_fd, text_get(&path), 0);
    }
    kernel_close(&fd);
    text_free(&path);
}
