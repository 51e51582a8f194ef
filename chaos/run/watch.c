/* Both sides run the same program, so the messages and the file are plain copies of the memory. */
#include "chaos/run/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "chaos/process/reach.h"
#include "chaos/process/view_layers.h"
#include "chaos/report/report.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define LESSONS_FILE "lessons.bin"

void watch_open(struct run_watch *watch, int fd)
{
    *watch = (struct run_watch){.fd = fd, .status.pid = getpid()};
    pthread_mutex_init(&watch->lock, NULL);
}

/* ---- the status ------------------------------------------------------------------------------ */

/* A line of progress may get lost, because it must never delay a request. */
static void send_status(struct run_watch *watch, int flags)
{
    watch->status.file_bytes = view_layers_count_bytes();
    if (watch->fd >= 0)
        (void)TEMP_FAILURE_RETRY(
            send(watch->fd, &watch->status, sizeof(watch->status), flags | MSG_NOSIGNAL));
}

static struct run_status *begin_change(struct run_watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    return &watch->status;
}

static void end_change(struct run_watch *watch)
{
    watch->status.has_reached_outside = reach_is_using_allowed();
    send_status(watch, 0);
    pthread_mutex_unlock(&watch->lock);
}

void watch_note_activity(struct run_watch *watch, const char *format, ...)
{
    char activity[WATCH_TEXT_MAX];
    va_list arguments;
    if (!watch)
        return;
    va_start(arguments, format);
    vsnprintf(activity, sizeof(activity), format, arguments);
    va_end(arguments);
    pthread_mutex_lock(&watch->lock);
    if (strcmp(activity, watch->status.activity) != 0) {
        snprintf(watch->status.activity, WATCH_TEXT_MAX, "%s", activity);
        send_status(watch, MSG_DONTWAIT);
    }
    pthread_mutex_unlock(&watch->lock);
}

void watch_note_stage(struct run_watch *watch, enum run_stage stage)
{
    if (!watch)
        return;
    begin_change(watch)->stage = stage;
    end_change(watch);
}

void watch_note_suspicion(struct run_watch *watch, const char *expectation)
{
    if (!watch || strcmp(watch->status.suspected, expectation) == 0)
        return;
    snprintf(begin_change(watch)->suspected, WATCH_TEXT_MAX, "%s", expectation);
    end_change(watch);
}

void watch_note_obstacle(struct run_watch *watch, enum run_obstacle obstacle)
{
    if (!watch)
        return;
    struct run_status *status = begin_change(watch);
    status->has_unread_output |= obstacle == RUN_HAS_UNREAD_OUTPUT;
    status->reads_one_page |= obstacle == RUN_READS_ONE_PAGE;
    status->loses_without_fault |= obstacle == RUN_LOSES_WITHOUT_FAULT;
    end_change(watch);
}

void watch_note_episode(struct run_watch *watch, const struct steady_memory *reactions)
{
    if (!watch)
        return;
    struct run_status *status = begin_change(watch);
    status->episodes++;
    status->reactions = *reactions;
    end_change(watch);
}

static void end_texts(struct run_status *status)
{
    status->activity[WATCH_TEXT_MAX - 1] = '\0';
    status->suspected[WATCH_TEXT_MAX - 1] = '\0';
}

bool watch_receive_status(int fd, struct run_status *status)
{
    struct run_status message;
    if (recv(fd, &message, sizeof(message), MSG_DONTWAIT) != sizeof(message))
        return false;
    *status = message;
    end_texts(status);
    return true;
}

/* ---- the orders ------------------------------------------------------------------------------ */

/* A run gets one order for each of its episodes and for each piece of news, which are too few to
 * fill the socket. */
void watch_send_order(int fd, const struct run_order *order)
{
    send(fd, order, sizeof(*order), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void receive_orders(struct run_watch *watch)
{
    struct run_order order;
    while (recv(watch->fd, &order, sizeof(order), MSG_DONTWAIT) == sizeof(order))
        watch->order = order;
}

bool watch_await_order(struct run_watch *watch, int abort_fd)
{
    if (!watch || watch->fd < 0)
        return true;
    while (watch->order.episodes < watch->status.episodes) {
        struct pollfd fds[] = {{.fd = watch->fd, .events = POLLIN},
                               {.fd = abort_fd, .events = POLLIN}};
        if (TEMP_FAILURE_RETRY(poll(fds, 2, -1)) < 0 || fds[0].revents != POLLIN)
            return false;
        receive_orders(watch);
    }
    return !watch->order.stops;
}

void watch_take_reactions(struct run_watch *watch, struct steady_memory *reactions)
{
    if (!watch || watch->fd < 0)
        return;
    receive_orders(watch);
    steady_merge(&watch->order.reactions, reactions);
}

uint64_t watch_find_wait_ns(const struct run_watch *watch)
{
    return watch ? watch->order.wait_ns : 0;
}

bool watch_expects_background(struct run_watch *watch)
{
    if (!watch || watch->fd < 0)
        return false;
    receive_orders(watch);
    return watch->order.has_background;
}

bool watch_gives_up(struct run_watch *watch)
{
    if (!watch || watch->fd < 0)
        return false;
    receive_orders(watch);
    if (watch->order.gives_up && *watch->status.suspected && !watch->status.has_given_up) {
        begin_change(watch)->has_given_up = true;
        end_change(watch);
    }
    return watch->status.has_given_up;
}

bool watch_has_given_up(const struct run_watch *watch)
{
    return watch && watch->status.has_given_up;
}

/* ---- the lessons ----------------------------------------------------------------------------- */

int watch_write_lessons(struct run_watch *watch, const struct run_lessons *lessons,
                        const struct report *report, struct error *error)
{
    struct text content = {0};
    if (!watch)
        return 0;
    text_append_bytes(&content, lessons, sizeof(*lessons));
    pthread_mutex_lock(&watch->lock);
    text_append_bytes(&content, &watch->status, sizeof(watch->status));
    pthread_mutex_unlock(&watch->lock);
    int code = report_write_file(report, LESSONS_FILE, &content, error);
    text_free(&content);
    return code;
}

bool watch_take_lessons(int directory_fd, const char *run, struct run_lessons *lessons,
                        struct run_status *status)
{
    const struct iovec parts[] = {{lessons, sizeof(*lessons)}, {status, sizeof(*status)}};
    struct text path = {0};
    text_append(&path, "%s/" LESSONS_FILE, run);
    int fd = openat(directory_fd, text_get(&path), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool is_read = fd >= 0 && readv(fd, parts, 2) == sizeof(*lessons) + sizeof(*status);
    if (is_read) {
        end_texts(status);
        unlinkat(directory_fd, text_get(&path), 0);
    }
    kernel_close(&fd);
    text_free(&path);
    return is_read;
}
