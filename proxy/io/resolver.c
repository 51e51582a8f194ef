/* Theory of operation
 *
 * A lookup is a thread, a name, its result and the waiters for that name. A busy lookup is on the
 * resolver's busy list until its waiters are answered. It then goes to the idle list and is reused
 * for any name, so memory and a thread are needed only when more names are looked up at once than
 * recently. A timer ends the idle threads.
 *
 * The loop's thread takes no lock. The atomic state says which thread owns the name and the result.
 * A semaphore wakes the lookup's thread, and an eventfd wakes the loop.
 *
 * getaddrinfo can't be interrupted, so resolver_destroy leaves behind a thread that is in the
 * middle of it; that thread finds its lookup abandoned and frees it. Idle threads are joined,
 * because the C library frees a thread's resolver state only as the thread exits. */
#include "proxy/io/resolver.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"

#define IDLE_NS (60 * NS_PER_S)

enum lookup_state { LOOKUP_ASKED, LOOKUP_DONE, LOOKUP_STOPPED, LOOKUP_ABANDONED };

struct resolver_lookup {
    /* Only the loop's thread uses these. */
    struct resolver_lookup *next;
    struct resolver_waiter *first, *last;
    pthread_t thread;

    sem_t wake;
    atomic_int state;
    int done_fd; /* This is the resolver's eventfd. */

    /* While the state is LOOKUP_ASKED, the lookup's thread reads the name and writes the rest. */
    char name[RESOLVER_NAME_MAX];
    struct address addresses[RESOLVER_ADDRESSES_MAX];
    size_t count;
    int code;
};

struct resolver {
    struct loop *loop;
    struct loop_watch watch;
    struct loop_timer idle_timer;
    struct resolver_lookup *busy, *idle;
    size_t thread_count;
};

[[nodiscard]]
static int code_of(int failure)
{
    switch (failure) {
    case EAI_NONAME:
    case EAI_NODATA:
    case EAI_ADDRFAMILY:
        return -ENOENT;
    case EAI_AGAIN:
    case EAI_FAIL:
        return -EAGAIN;
    case EAI_SYSTEM:
        return errno ? -errno : -EIO;
    default:
        return -EIO;
    }
}

const char *resolver_explain(int code)
{
    if (code == -ENOENT)
        return "the name has no address";
    return code == -EAGAIN ? "the name server did not answer" : strerror(-code);
}

static const struct addrinfo *find_family(const struct addrinfo *list, int family)
{
    while (list && list->ai_family != family)
        list = list->ai_next;
    return list;
}

/* Copies the addresses without duplicates, alternating between IPv4 and IPv6. The first address
 * stays first. */
static size_t take_addresses(const struct addrinfo *list, struct address *addresses)
{
    const struct addrinfo *next[] = {find_family(list, AF_INET6), find_family(list, AF_INET)};
    size_t count = 0;
    for (int turn = next[1] == list; (next[0] || next[1]) && count < RESOLVER_ADDRESSES_MAX;
         turn = !turn) {
        const struct addrinfo *info = next[turn];
        if (!info)
            continue;
        next[turn] = find_family(info->ai_next, info->ai_family);
        addresses[count] = (struct address){.length = info->ai_addrlen};
        memcpy(&addresses[count].storage, info->ai_addr, info->ai_addrlen);
        size_t i = 0;
        while (i < count && !address_same_host(&addresses[i], &addresses[count]))
            i++;
        count += i == count;
    }
    return count;
}

static void look_up(struct resolver_lookup *lookup)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    errno = 0;
    int failure = getaddrinfo(lookup->name, NULL, &hints, &list);
    lookup->count = failure ? 0 : take_addresses(list, lookup->addresses);
    lookup->code = failure ? code_of(failure) : lookup->count ? 0 : -ENOENT;
    if (!failure)
        freeaddrinfo(list);
}

static void lookup_free(struct resolver_lookup *lookup)
{
    sem_destroy(&lookup->wake);
    free(lookup);
}

static void *lookup_main(void *context)
{
    struct resolver_lookup *lookup = context;
    for (;;) {
        while (sem_wait(&lookup->wake) < 0)
            continue;
        int state = atomic_load(&lookup->state);
        if (state == LOOKUP_STOPPED)
            return NULL;
        if (state == LOOKUP_ABANDONED)
            break;
        look_up(lookup);
        if (!atomic_compare_exchange_strong(&lookup->state, &state, LOOKUP_DONE))
            break;
        eventfd_write(lookup->done_fd, 1);
    }
    lookup_free(lookup);
    return NULL;
}

/* Starts a thread that blocks all signals. Returns NULL if the system has no room for it. */
static struct resolver_lookup *lookup_start(struct resolver *resolver)
{
    sigset_t all, before;
    struct resolver_lookup *lookup =
        resolver->thread_count < RESOLVER_THREADS_MAX ? calloc(1, sizeof(*lookup)) : NULL;
    if (!lookup)
        return NULL;
    lookup->done_fd = resolver->watch.fd;
    sem_init(&lookup->wake, 0, 0);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int result = pthread_create(&lookup->thread, NULL, lookup_main, lookup);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (result) {
        lookup_free(lookup);
        return NULL;
    }
    resolver->thread_count++;
    return lookup;
}

/* Ends all lookups of a list and cancels their waiters. */
static void end_lookups(struct resolver *resolver, struct resolver_lookup **list)
{
    while (*list) {
        struct resolver_lookup *lookup = *list;
        pthread_t thread = lookup->thread;
        int pending = LOOKUP_ASKED;
        *list = lookup->next;
        resolver->thread_count--;
        while (lookup->first)
            resolver_cancel(lookup->first);
        if (atomic_compare_exchange_strong(&lookup->state, &pending, LOOKUP_ABANDONED)) {
            pthread_detach(thread);
            continue;
        }
        atomic_store(&lookup->state, LOOKUP_STOPPED);
        sem_post(&lookup->wake);
        pthread_join(thread, NULL);
        lookup_free(lookup);
    }
}

static void on_idle_timer(struct loop_timer *timer)
{
    struct resolver *resolver = loop_container(timer, struct resolver, idle_timer);
    end_lookups(resolver, &resolver->idle);
}

/* Returns the busy lookup for this name, and begins one if there is none. Returns NULL if it can't.
 */
static struct resolver_lookup *lookup_for(struct resolver *resolver, const char *name)
{
    struct resolver_lookup *lookup = resolver->busy;
    while (lookup && strcmp(lookup->name, name) != 0)
        lookup = lookup->next;
    if (lookup)
        return lookup;
    lookup = resolver->idle ? resolver->idle : lookup_start(resolver);
    if (!lookup)
        return NULL;
    resolver->idle = lookup->next;
    lookup->next = resolver->busy;
    resolver->busy = lookup;
    memcpy(lookup->name, name, strlen(name) + 1);
    atomic_store(&lookup->state, LOOKUP_ASKED);
    sem_post(&lookup->wake);
    return lookup;
}

/* Passes the result to each waiter. The lookup is on neither the busy nor the idle list meanwhile,
 * so a callback that resolves the name again starts a new lookup. */
static void notify_waiters(struct resolver *resolver, struct resolver_lookup *lookup)
{
    while (lookup->first) {
        struct resolver_waiter *waiter = lookup->first;
        resolver_cancel(waiter);
        waiter->fn(waiter, lookup->addresses, lookup->count, lookup->code);
    }
    lookup->next = resolver->idle;
    resolver->idle = lookup;
    if (!resolver->idle_timer.loop)
        loop_timer_set(resolver->loop, &resolver->idle_timer,
                       loop_now_ns(resolver->loop) + IDLE_NS);
}

static void on_done(struct loop_watch *watch, uint32_t events)
{
    struct resolver *resolver = loop_container(watch, struct resolver, watch);
    struct resolver_lookup *done = NULL;
    eventfd_t ignored;
    (void)events;
    eventfd_read(watch->fd, &ignored);
    for (struct resolver_lookup **link = &resolver->busy; *link;) {
        struct resolver_lookup *lookup = *link;
        if (atomic_load(&lookup->state) != LOOKUP_DONE) {
            link = &lookup->next;
            continue;
        }
        *link = lookup->next;
        lookup->next = done;
        done = lookup;
    }
    while (done) {
        struct resolver_lookup *lookup = done;
        done = lookup->next;
        notify_waiters(resolver, lookup);
    }
}

int resolver_create(struct loop *loop, struct resolver **out, struct error *error)
{
    struct resolver *resolver = calloc(1, sizeof(*resolver));
    if (!resolver)
        return error_set(error, -ENOMEM, "out of memory for the resolver");
    resolver->loop = loop;
    resolver->idle_timer.fn = on_idle_timer;
    int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    int result = fd < 0 ? -errno : loop_watch_add(loop, &resolver->watch, fd, EPOLLIN, on_done);
    if (result) {
        if (fd >= 0)
            close(fd);
        free(resolver);
        return error_set(error, result, "resolver: %s", strerror(-result));
    }
    *out = resolver;
    return 0;
}

void resolver_destroy(struct resolver *resolver)
{
    if (!resolver)
        return;
    end_lookups(resolver, &resolver->busy);
    end_lookups(resolver, &resolver->idle);
    loop_timer_cancel(&resolver->idle_timer);
    int fd = resolver->watch.fd;
    loop_watch_remove(&resolver->watch);
    close(fd);
    free(resolver);
}

static bool is_localhost(const char *name)
{
    static const char label[] = "localhost";
    size_t length = strlen(name), size = sizeof(label) - 1;
    if (length > 0 && name[length - 1] == '.')
        length--;
    return length >= size && strncasecmp(name + length - size, label, size) == 0 &&
           (length == size || name[length - size - 1] == '.');
}

/* IPv4 comes first, because severd's own listeners take localhost to mean 127.0.0.1. */
static void resolve_localhost(struct resolver_waiter *waiter)
{
    struct address addresses[2];
    (void)address_parse_host("127.0.0.1", &addresses[0], NULL);
    (void)address_parse_host("::1", &addresses[1], NULL);
    waiter->fn(waiter, addresses, 2, 0);
}

void resolver_wait(struct resolver *resolver, struct resolver_waiter *waiter, const char *name,
                   resolver_fn fn)
{
    assert(!waiter->lookup && strlen(name) < RESOLVER_NAME_MAX && name[0]);
    waiter->fn = fn;
    if (is_localhost(name)) {
        resolve_localhost(waiter);
        return;
    }
    struct resolver_lookup *lookup = resolver ? lookup_for(resolver, name) : NULL;
    if (!lookup) {
        fn(waiter, NULL, 0, resolver ? -ENOMEM : -ENOENT);
        return;
    }
    waiter->lookup = lookup;
    waiter->next = NULL;
    waiter->previous = lookup->last;
    *(lookup->last ? &lookup->last->next : &lookup->first) = waiter;
    lookup->last = waiter;
}

void resolver_cancel(struct resolver_waiter *waiter)
{
    struct resolver_lookup *lookup = waiter->lookup;
    if (!lookup)
        return;
    *(waiter->previous ? &waiter->previous->next : &lookup->first) = waiter->next;
    *(waiter->next ? &waiter->next->previous : &lookup->last) = waiter->previous;
    waiter->lookup = NULL;
}
