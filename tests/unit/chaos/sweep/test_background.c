/* Tests how a sweep finds subscribers and slow pollers among recorded requests. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/sweep/subscriptions.h"
#include "chaos/sweep/traffic.h"
#include "proxy/fault/requests.h"

static struct sweep_listing listed, start, seen;

/* A comma ends a request, and a semicolon ends the requests of a connection. A request that begins
 * with ? has no reply, and one that begins with ! is followed by a close. */
static const struct sweep_listing *record(struct sweep_listing *listing, const char *text)
{
    listing->count = 0;
    for (uint64_t connection = 1, number = 1; *text; text += *text != '\0') {
        struct sweep_request *request = &listing->requests[listing->count++];
        *request = (struct sweep_request){.connection = connection,
                                          .number = number,
                                          .is_first = number == 1,
                                          .reply_bytes = *text != '?',
                                          .is_closed = *text == '!'};
        text += strspn(text, "?!");
        request->bytes = strcspn(text, ",;");
        snprintf(request->preview, sizeof(request->preview), "%.*s", (int)request->bytes, text);
        request->fingerprint =
            fault_request_fingerprint((const unsigned char *)text, request->bytes, true);
        text += request->bytes;
        connection += *text == ';';
        number = *text == ';' ? 1 : number + 1;
    }
    return listing;
}

static size_t count_open(const char *text)
{
    return sweep_subscriptions_count_open(record(&seen, text), 0);
}

static void only_a_subscription_that_lasts_is_counted(void **state)
{
    (void)state;
    assert_int_equal(count_open("*2..$9..subscribe..$1..a,PING;PSUBSCRIBE a*,SUBSCRIBE b"), 2);
    assert_int_equal(count_open("Q...ALISTEN jobs,Q....select 1;P....stmt_1.listen jobs"), 2);
    assert_int_equal(count_open("?*3..$5..BRPOP..$4..jobs;BLPOP ready 0"), 1);
    assert_int_equal(count_open("SUBSCRIBE a,UNSUBSCRIBE;!Q....LISTEN a;SUBSCRIBE a,!QUIT"), 0);
    assert_int_equal(count_open("POST /subscribe;Q....select * from listen;?log line;P.;*;..."), 0);
}

#define GREETING "*4..$6..CLIENT..$7..SETINFO..$8..LIB-NAME..$5..redis"

static void a_subscription_may_follow_a_greeting_in_one_piece(void **state)
{
    (void)state;
    record(&start, GREETING ",SUBSCRIBE a");
    assert_int_equal(sweep_subscriptions_count_renewed(&start, &start, 0), 1);
    assert_int_equal(sweep_subscriptions_count_renewed(record(&seen, GREETING), &start, 0), 0);
    record(&seen, GREETING "..SUBSCRIBE a");
    assert_int_equal(sweep_subscriptions_count_renewed(&seen, &start, 0), 1);
    record(&seen, "close");
    *seen.requests =
        (struct sweep_request){.number = 1, .broker = SWEEP_AMQP, .intent = SWEEP_UNSUBSCRIBES};
    assert_int_equal(sweep_subscriptions_count_renewed(&seen, &start, 0), 0);
}

static bool has_all(const char *first, const char *later)
{
    bool is_renewed[4] = {0};
    sweep_subscriptions_note_channels(record(&seen, later), record(&start, first), 0, is_renewed);
    return sweep_subscriptions_note_channels(record(&seen, "LISTEN a"), &start, 0, is_renewed);
}

static void every_channel_must_be_renewed(void **state)
{
    (void)state;
    assert_false(has_all("LISTEN a,LISTEN b", "LISTEN a;?XREAD jobs"));
    assert_true(has_all("LISTEN a,LISTEN b", "LISTEN b"));
    assert_true(has_all("LISTEN a;SUBSCRIBE b,SUBSCRIBE c", "SUBSCRIBE b c"));
    assert_true(has_all("LISTEN a,LISTEN b,UNLISTEN b", ""));
    assert_false(has_all("LISTEN a;LISTEN s1,LISTEN s2", "LISTEN s1,LISTEN s1"));
    assert_true(has_all("LISTEN a;LISTEN s1,LISTEN s2,LISTEN s2", "LISTEN s3,LISTEN s4"));
    assert_true(has_all("LISTEN a;!LISTEN s1;LISTEN s2", "LISTEN s2"));
}

static bool is_abandoned(const char *first, const char *later)
{
    bool is_renewed[8] = {0};
    return sweep_traffic_find_abandoned(record(&listed, "order"), record(&start, first),
                                        record(&seen, later), false, is_renewed);
}

static void an_unknown_request_on_a_connection_of_its_own_may_be_a_subscription(void **state)
{
    (void)state;
    assert_true(is_abandoned("hi,order;hi,watch", "hi,order;hi"));
    assert_false(is_abandoned("hi,order;hi,watch;hi,migrate", "hi,watch"));
    assert_false(is_abandoned("hi,order;hi;hi,!watch;hi,Q....create table", ""));
}

static void a_prepared_poller_is_known_by_its_text_and_may_get_a_longer_name(void **state)
{
    static struct sweep_tasks earlier, tasks;
    (void)state;
    record(&listed, "order");
    record(&seen, GREETING ";P....stmt_f_.delete,B.....stmt_f_..E");
    sweep_tasks_note(&earlier, &listed, &seen, true, NS_PER_S);
    assert_int_equal(earlier.count, 2);
    sweep_tasks_await(&earlier, NS_PER_S);
    sweep_tasks_note(&earlier, &listed, record(&seen, "B.....stmt_10_..E"), true, 2 * NS_PER_S);
    assert_false(earlier.items[1].is_awaited);
    sweep_tasks_add_prepared(&tasks, &earlier);
    assert_int_equal(tasks.count, 1);
    assert_int_equal(sweep_tasks_await(&tasks, NS_PER_S), 0); /* Its fault has not fired. */
    sweep_tasks_free(&earlier);
}

/* The server sends the `later` requests after five seconds. */
static uint64_t find_end_s(const char *first, const char *later)
{
    static struct sweep_strays strays;
    record(&listed, "BEGIN,order,COMMIT");
    sweep_strays_note(&strays, &listed, record(&seen, later), 5 * NS_PER_S);
    sweep_strays_await(&strays, &listed, record(&start, first), 1);
    uint64_t end_ns = sweep_strays_find_end_ns(&strays);
    assert_int_equal(sweep_strays_find_period_ns(&strays), 0);
    sweep_strays_note(&strays, &listed, record(&seen, "poll"), 10 * NS_PER_S);
    assert_int_equal(sweep_strays_find_end_ns(&strays), 0);
    assert_int_equal(sweep_strays_find_period_ns(&strays) > 5 * NS_PER_S, end_ns > 0);
    sweep_tasks_free(&strays.tasks);
    return end_ns / NS_PER_S;
}

static void only_a_sign_of_a_poller_prolongs_a_sweep(void **state)
{
    (void)state;
    assert_int_equal(find_end_s("BEGIN,order,COMMIT;login,SUBSCRIBE a", ""), 0);
    assert_int_equal(find_end_s("poll,BEGIN;poll", ""), 11);
    assert_int_equal(find_end_s("BEGIN;login,!poll", ""), 11);
    assert_int_equal(find_end_s("", "login,BEGIN,version,ROLLBACK,BEGIN,order,COMMIT"), 0);
    assert_int_equal(find_end_s("", "login,BEGIN,poll,COMMIT"), 15);
    assert_int_equal(find_end_s("BEGIN;login,poll", ""), 32);
}

static void a_new_server_owes_only_the_tasks_that_the_old_one_lost(void **state)
{
    static struct sweep_tasks earlier, tasks;
    (void)state;
    record(&listed, "order");
    record(&seen, "poll;HSET queue:worker:aaaaaaaaaaaaaaaaaaaaaaaa beat");
    sweep_tasks_note(&earlier, &listed, &seen, true, NS_PER_S);
    sweep_tasks_await(&earlier, NS_PER_S);
    sweep_tasks_note(&earlier, &listed, record(&seen, "poll"), true, 2 * NS_PER_S);
    record(&seen, "poll;backfill;HSET queue:worker:bbbbbbbbbbbbbbbbbbbbbbbb beat");
    sweep_tasks_note(&tasks, &listed, &seen, true, 3 * NS_PER_S);
    sweep_tasks_keep_silent(&tasks, &earlier);
    assert_int_equal(tasks.count, 1);
    assert_memory_equal(tasks.items->request.preview, "HSET", 4);
    sweep_tasks_free(&earlier);
    sweep_tasks_free(&tasks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_subscription_that_lasts_is_counted),
        cmocka_unit_test(a_subscription_may_follow_a_greeting_in_one_piece),
        cmocka_unit_test(only_a_sign_of_a_poller_prolongs_a_sweep),
        cmocka_unit_test(a_new_server_owes_only_the_tasks_that_the_old_one_lost),
        cmocka_unit_test(an_unknown_request_on_a_connection_of_its_own_may_be_a_subscription),
        cmocka_unit_test(every_channel_must_be_renewed),
        cmocka_unit_test(a_prepared_poller_is_known_by_its_text_and_may_get_a_longer_name),
    };
    return cmocka_run_group_tests_name("sweep/background", tests, NULL, NULL);
}
