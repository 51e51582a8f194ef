/* lab_thread.h explains the design. One lock protects all state, and `call` is a one-slot
 * mailbox.
 *
 * To add a node, the supervisor creates it, the daemon adds it to the ruleset, and the published
 * plan gives every worker its port. If a step fails, the earlier ones are undone. Other requests
 * that change the lab are queued meanwhile, but workers and all other requests never wait. */
#include "proxy/daemon/lab_thread.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

struct task {
    lab_thread_function function; /* NULL if there is no task */
    void *context;
};

struct lab_thread {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int wake_fd; /* an eventfd that wakes this thread */
    int call_fd; /* an eventfd that wakes the control thread */
    struct task work, call;
    _Atomic bool has_call;
    bool running; /* A work item is running. */
    bool stopping, ending;
    struct task watched; /* Only this thread uses `watched` and `watched_fd`. */
    int watched_fd;
};

static void wake(int fd)
{
    while (eventfd_write(fd, 1) && errno == EINTR)
        ;
}

static void drain(int fd)
{
    eventfd_t count;
    eventfd_read(fd, &count);
}

/* Takes the next work item, if any. `ready` means that the watched descriptor is readable. Returns
 * false when the thread should exit. */
static bool take_work(struct lab_thread *thread, bool ready, struct task *work)
{
    pthread_mutex_lock(&thread->lock);
    *work = thread->work;
    thread->work.function = NULL;
    if (thread->stopping)
        thread->watched_fd = -1;
    else if (!work->function && ready)
        *work = thread->watched;
    thread->running = work->function != NULL;
    bool over = !work->function && thread->ending;
    pthread_mutex_unlock(&thread->lock);
    return !over;
}

static void finish(struct lab_thread *thread)
{
    pthread_mutex_lock(&thread->lock);
    thread->running = false;
    pthread_cond_broadcast(&thread->changed);
    pthread_mutex_unlock(&thread->lock);
}

static void *thread_main(void *context)
{
    struct lab_thread *thread = context;
    struct task work = {0};
    for (;;) {
        struct pollfd polled[] = {{.fd = thread->wake_fd, .events = POLLIN},
                                  {.fd = thread->watched_fd, .events = POLLIN}};
        poll(polled, 2, -1);
        drain(thread->wake_fd);
        if (!take_work(thread, polled[1].revents != 0, &work))
            return NULL;
        if (work.function) {
            work.function(work.context);
            finish(thread);
        }
    }
}

static void free_thread(struct lab_thread *thread)
{
    kernel_close(&thread->wake_fd);
    kernel_close(&thread->call_fd);
    pthread_cond_destroy(&thread->changed);
    pthread_mutex_destroy(&thread->lock);
    free(thread);
}

int lab_thread_create(struct lab_thread **out, struct error *error)
{
    struct lab_thread *thread = memory_allocate_zeroed(1, sizeof(*thread));
    pthread_mutex_init(&thread->lock, NULL);
    pthread_cond_init(&thread->changed, NULL);
    thread->watched_fd = -1;
    thread->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    thread->call_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int code = thread->wake_fd < 0 || thread->call_fd < 0 ? errno : 0;
    if (!code)
        code = pthread_create(&thread->thread, NULL, thread_main, thread);
    if (code) {
        free_thread(thread);
        return error_set(error, -code, "cannot start the lab's thread: %s", strerror(code));
    }
    pthread_setname_np(thread->thread, "lab");
    *out = thread;
    return 0;
}

void lab_thread_begin(struct lab_thread *thread, lab_thread_function work, void *context)
{
    pthread_mutex_lock(&thread->lock);
    assert(!thread->work.function);
    thread->work = (struct task){work, context};
    pthread_mutex_unlock(&thread->lock);
    wake(thread->wake_fd);
}

int lab_thread_fd(const struct lab_thread *thread)
{
    return thread->call_fd;
}

bool lab_thread_has_call(const struct lab_thread *thread)
{
    return atomic_load(&thread->has_call);
}

bool lab_thread_serve(struct lab_thread *thread)
{
    drain(thread->call_fd);
    if (!lab_thread_has_call(thread))
        return false;
    pthread_mutex_lock(&thread->lock);
    struct task call = thread->call;
    pthread_mutex_unlock(&thread->lock);
    call.function(call.context);
    pthread_mutex_lock(&thread->lock);
    thread->call.function = NULL;
    atomic_store(&thread->has_call, false);
    pthread_cond_broadcast(&thread->changed);
    pthread_mutex_unlock(&thread->lock);
    return true;
}

void lab_thread_stop(struct lab_thread *thread)
{
    pthread_mutex_lock(&thread->lock);
    thread->stopping = true;
    thread->work.function = NULL;
    pthread_cond_broadcast(&thread->changed);
    while (thread->running)
        pthread_cond_wait(&thread->changed, &thread->lock);
    pthread_mutex_unlock(&thread->lock);
}

void lab_thread_destroy(struct lab_thread *thread, lab_thread_function last, void *context)
{
    if (!thread)
        return;
    lab_thread_stop(thread);
    pthread_mutex_lock(&thread->lock);
    thread->work = (struct task){last, context};
    thread->ending = true;
    pthread_mutex_unlock(&thread->lock);
    wake(thread->wake_fd);
    pthread_mutex_lock(&thread->lock);
    while (thread->work.function || thread->running)
        pthread_cond_wait(&thread->changed, &thread->lock);
    pthread_mutex_unlock(&thread->lock);
    wake(thread->wake_fd); /* The thread may be back in poll. */
    pthread_join(thread->thread, NULL);
    free_thread(thread);
}

bool lab_thread_call(struct lab_thread *thread, lab_thread_function call, void *context)
{
    pthread_mutex_lock(&thread->lock);
    bool wanted = !thread->stopping;
    if (wanted) {
        thread->call = (struct task){call, context};
        atomic_store(&thread->has_call, true);
        wake(thread->call_fd);
    }
    while (thread->call.function && !thread->stopping)
        pthread_cond_wait(&thread->changed, &thread->lock);
    bool taken = wanted && !thread->call.function;
    thread->call.function = NULL;
    atomic_store(&thread->has_call, false);
    pthread_mutex_unlock(&thread->lock);
    return taken;
}

bool lab_thread_is_active(struct lab_thread *thread)
{
    pthread_mutex_lock(&thread->lock);
    bool active = !thread->stopping;
    pthread_mutex_unlock(&thread->lock);
    return active;
}

void lab_thread_watch(struct lab_thread *thread, int fd, lab_thread_function work, void *context)
{
    thread->watched = (struct task){work, context};
    thread->watched_fd = fd;
}
