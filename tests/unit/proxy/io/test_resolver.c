/* Tests the resolver with getaddrinfo wrapped at link time. Lookups of names that end in ".slow"
 * block until release_lookups is called. */
#include "tests/lib/test.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/resolver.h"
#include "tests/lib/names.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static bool released;
static int lookups, hanging;

int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                       struct addrinfo **list)
{
    size_t length = strlen(name);
    bool slow = length > 5 && strcmp(name + length - 5, ".slow") == 0;
    pthread_mutex_lock(&lock);
    lookups++;
    hanging += slow;
    pthread_cond_broadcast(&changed);
    while (slow && !released)
        pthread_cond_wait(&changed, &lock);
    hanging -= slow;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
    if (strncmp(name, "unknown", 7) == 0)
        return EAI_NONAME;
    if (strncmp(name, "later", 5) == 0)
        return EAI_AGAIN;
    (void)service;
    (void)hints;
    return names_answer(name[0] == '=' ? name + 1 : "127.0.0.9", list);
}

struct wait {
    struct resolver_waiter waiter;
    int answers, code;
    size_t count;
    struct address first;
    char hosts[128];
    struct resolver_waiter *cancels; /* The callback cancels this waiter. */
    const char *again;               /* The callback starts a lookup of this name. */
    struct resolver *resolver;
};

static void on_response(struct resolver_waiter *waiter, const struct address *addresses,
                        size_t count, int code)
{
    struct wait *wait = loop_container(waiter, struct wait, waiter);
    wait->answers++;
    wait->code = code;
    wait->count = count;
    if (count)
        wait->first = addresses[0];
    char host[ADDRESS_HOST_MAX];
    for (size_t i = 0, length = 0; i < count; i++)
        length += (size_t)snprintf(wait->hosts + length, sizeof(wait->hosts) - length, "%s ",
                                   address_format_host(&addresses[i], host));
    if (wait->cancels)
        resolver_cancel(wait->cancels);
    if (wait->again) {
        const char *name = wait->again;
        wait->again = NULL;
        resolver_wait(wait->resolver, waiter, name, on_response);
    }
}

struct bench {
    struct loop *loop;
    struct resolver *resolver;
};

static int set_up(void **state)
{
    static struct bench bench;
    pthread_mutex_lock(&lock);
    released = false;
    lookups = 0;
    pthread_mutex_unlock(&lock);
    assert_int_equal(loop_create(&bench.loop, NULL), 0);
    assert_int_equal(resolver_create(bench.loop, &bench.resolver, NULL), 0);
    *state = &bench;
    return 0;
}

static void release_lookups(void)
{
    pthread_mutex_lock(&lock);
    released = true;
    pthread_cond_broadcast(&changed);
    while (hanging > 0)
        pthread_cond_wait(&changed, &lock);
    pthread_mutex_unlock(&lock);
}

static int tear_down(void **state)
{
    struct bench *bench = *state;
    resolver_destroy(bench->resolver);
    loop_destroy(bench->loop);
    release_lookups();
    return 0;
}

#define await(bench, condition)                                                                    \
    do {                                                                                           \
        uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;                                 \
        while (!(condition)) {                                                                     \
            assert_compare(monotonic_now_ns(), <, deadline_ns);                                    \
            assert_int_equal(loop_turn((bench)->loop, monotonic_now_ns() + NS_PER_MS), 0);         \
        }                                                                                          \
    } while (0)

static void await_hanging(int count)
{
    pthread_mutex_lock(&lock);
    while (hanging < count)
        pthread_cond_wait(&changed, &lock);
    pthread_mutex_unlock(&lock);
}

static void a_name_resolves_to_its_address(void **state)
{
    struct bench *bench = *state;
    struct wait wait = {0};
    char text[ADDRESS_TEXT_MAX];
    resolver_wait(bench->resolver, &wait.waiter, "db", on_response);
    assert_int_equal(wait.answers, 0); /* The result arrives asynchronously. */
    await(bench, wait.answers == 1);
    assert_int_equal(wait.code, 0);
    assert_compare(wait.count, >=, 1);
    assert_string_equal(address_format(&wait.first, text), "127.0.0.9:0");
    assert_null(wait.waiter.lookup);
}

static void lookup_failures_have_distinct_error_codes(void **state)
{
    struct bench *bench = *state;
    struct wait unknown = {0}, later = {0};
    resolver_wait(bench->resolver, &unknown.waiter, "unknown.host", on_response);
    resolver_wait(bench->resolver, &later.waiter, "later.host", on_response);
    await(bench, unknown.answers && later.answers);
    assert_int_equal(unknown.count, 0);
    assert_int_equal(unknown.code, -ENOENT);
    assert_int_equal(later.code, -EAGAIN);
}

static void waiters_for_the_same_name_share_one_lookup(void **state)
{
    struct bench *bench = *state;
    struct wait waits[5] = {0};
    for (int i = 0; i < 5; i++)
        resolver_wait(bench->resolver, &waits[i].waiter, "many.slow", on_response);
    await_hanging(1);
    release_lookups();
    for (int i = 0; i < 5; i++)
        await(bench, waits[i].answers == 1);
    assert_int_equal(lookups, 1);
}

static void hanging_lookups_do_not_delay_other_names(void **state)
{
    struct bench *bench = *state;
    enum { NAMES = 40 };
    struct wait slow[NAMES] = {0}, quick = {0};
    char name[16];
    for (int i = 0; i < NAMES; i++) {
        snprintf(name, sizeof(name), "n%d.slow", i);
        resolver_wait(bench->resolver, &slow[i].waiter, name, on_response);
    }
    await_hanging(NAMES);
    resolver_wait(bench->resolver, &quick.waiter, "quick", on_response);
    await(bench, quick.answers == 1);
    for (int i = 0; i < NAMES; i++)
        assert_int_equal(slow[i].answers, 0);
    release_lookups();
    for (int i = 0; i < NAMES; i++)
        await(bench, slow[i].answers == 1);
    assert_int_equal(lookups, NAMES + 1);
}

static void localhost_needs_no_lookup(void **state)
{
    struct bench *bench = *state;
    static const char *const names[] = {"localhost", "LocalHost.", "db.localhost"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct wait wait = {0};
        resolver_wait(bench->resolver, &wait.waiter, names[i], on_response);
        assert_string_equal(wait.hosts, "127.0.0.1 ::1 ");
    }
    assert_int_equal(lookups, 0);
    struct wait other = {0};
    resolver_wait(bench->resolver, &other.waiter, "notlocalhost", on_response);
    await(bench, other.answers == 1);
    assert_string_equal(other.hosts, "127.0.0.9 ");
}

static void resolved_addresses_are_unique_and_alternate_in_ip_version(void **state)
{
    struct bench *bench = *state;
    struct wait six = {0}, four = {0};
    resolver_wait(bench->resolver, &six.waiter, "=::2 ::3 ::2 ::4 127.0.0.2 127.0.0.3",
                  on_response);
    resolver_wait(bench->resolver, &four.waiter, "=127.0.0.2 127.0.0.3 ::2", on_response);
    await(bench, six.answers && four.answers);
    assert_string_equal(six.hosts, "::2 127.0.0.2 ::3 127.0.0.3 ::4 ");
    assert_string_equal(four.hosts, "127.0.0.2 ::2 127.0.0.3 ");
}

static void a_cancelled_waiter_gets_no_callback(void **state)
{
    struct bench *bench = *state;
    struct wait gone = {0}, other = {0};
    resolver_wait(bench->resolver, &gone.waiter, "x.slow", on_response);
    await_hanging(1);
    resolver_cancel(&gone.waiter);
    resolver_cancel(&gone.waiter); /* Cancelling twice is harmless. */
    release_lookups();
    resolver_wait(bench->resolver, &other.waiter, "y", on_response);
    await(bench, other.answers == 1);
    assert_int_equal(gone.answers, 0);
}

static void a_callback_may_cancel_waiters_and_start_a_lookup(void **state)
{
    struct bench *bench = *state;
    struct wait a = {.resolver = bench->resolver, .again = "z"}, b = {0}, c = {0};
    a.cancels = &b.waiter;
    resolver_wait(bench->resolver, &a.waiter, "z", on_response);
    resolver_wait(bench->resolver, &b.waiter, "z", on_response);
    resolver_wait(bench->resolver, &c.waiter, "z", on_response);
    await(bench, a.answers >= 1);
    a.cancels = NULL;
    await(bench, a.answers == 2 && c.answers == 1);
    assert_int_equal(b.answers, 0);
}

static void destroy_does_not_wait_for_a_hanging_lookup(void **state)
{
    struct bench *bench = *state;
    struct wait wait = {0};
    resolver_wait(bench->resolver, &wait.waiter, "d.slow", on_response);
    await_hanging(1);
    resolver_destroy(bench->resolver); /* If this blocked, the test would time out. */
    assert_null(wait.waiter.lookup);
    release_lookups();
    assert_int_equal(resolver_create(bench->loop, &bench->resolver, NULL), 0);
    assert_int_equal(wait.answers, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_name_resolves_to_its_address),
        TEST(lookup_failures_have_distinct_error_codes),
        TEST(waiters_for_the_same_name_share_one_lookup),
        TEST(hanging_lookups_do_not_delay_other_names),
        TEST(localhost_needs_no_lookup),
        TEST(resolved_addresses_are_unique_and_alternate_in_ip_version),
        TEST(a_cancelled_waiter_gets_no_callback),
        TEST(a_callback_may_cancel_waiters_and_start_a_lookup),
        TEST(destroy_does_not_wait_for_a_hanging_lookup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
