/* Tests two planes on separate threads, as in severd. Both send to the same ports while plans,
 * ports and captures change under load.
 *
 * Nodes 1 and 2 each have a thread that sends to nodes 3 and 4, and each plane reads one of the
 * senders. The main thread publishes changes as proxy/daemon/worker.c does, and frees the old state
 * as soon as both planes have switched. */
#include "tests/unit/proxy/packet/rig.h"

#include <pthread.h>
#include <stdatomic.h>

#include "proxy/capture/capture.h"

enum {
    NODES = 4,
    SENDERS = 2,
    PLANES = 2,
    CHANGES = 100,
    FRAME = 200,
    BURST = 16,
    PAUSE_NS = 200000
};

struct sender {
    pthread_t thread;
    pthread_mutex_t lock; /* held while a burst is sent */
    struct fixture *fixture;
    int raw;
    atomic_bool stop;
    uint64_t sent; /* frames sent; read it only after the thread has ended */
};

struct fixture {
    struct rig rig;
    struct sender senders[SENDERS];
    int receivers[NODES];
    struct captures *captures;
    struct ruleset published; /* The capture set borrows from this copy. */
    _Atomic uint32_t epoch;   /* the number that new frames carry */
    pthread_t planes[PLANES];
    pthread_mutex_t lock;
    pthread_cond_t changed;
    _Atomic uint64_t offered;
    uint64_t completed, taken[PLANES];
    unsigned missing;
    const struct packet_table *tables[PLANES];
    atomic_bool stopping;
};

struct plane_thread {
    struct fixture *fixture;
    unsigned index;
} plane_threads[PLANES];

/* --- the planes --- */

static void apply_published(void *context)
{
    const struct plane_thread *own = context;
    struct fixture *fixture = own->fixture;
    struct rig *rig = &fixture->rig;
    struct rig_worker *worker = &rig->workers[own->index];
    if (atomic_load(&fixture->stopping)) {
        loop_stop(worker->loop);
        return;
    }
    uint64_t offered = atomic_load(&fixture->offered);
    if (offered == fixture->taken[own->index])
        return;
    fixture->taken[own->index] = offered;
    packet_plane_apply(worker->plane, rig->plan, rig->matches, fixture->tables[own->index],
                       rig->captures);
    pthread_mutex_lock(&fixture->lock);
    if (--fixture->missing == 0) {
        fixture->completed = offered;
        pthread_cond_broadcast(&fixture->changed);
    }
    while (fixture->completed < offered)
        pthread_cond_wait(&fixture->changed, &fixture->lock);
    pthread_mutex_unlock(&fixture->lock);
}

static void *run_plane(void *context)
{
    const struct plane_thread *own = context;
    assert_int_equal(loop_run(own->fixture->rig.workers[own->index].loop), 0);
    return NULL;
}

static void publish(struct rig *rig)
{
    struct fixture *fixture = loop_container(rig, struct fixture, rig);
    struct capture_set *old = rig->captures;
    struct ruleset old_ruleset = fixture->published;
    ruleset_copy(&fixture->published, &rig->ruleset);
    rig->captures = capture_set_create(fixture->captures, &fixture->published, rig->plan);
    for (unsigned i = 0; i < PLANES; i++)
        fixture->tables[i] = rig_make_table(rig, i);
    pthread_mutex_lock(&fixture->lock);
    fixture->missing = PLANES;
    uint64_t offered = atomic_fetch_add(&fixture->offered, 1) + 1;
    for (unsigned i = 0; i < PLANES; i++)
        loop_wake(rig->workers[i].loop);
    while (fixture->completed < offered)
        pthread_cond_wait(&fixture->changed, &fixture->lock);
    pthread_mutex_unlock(&fixture->lock);
    capture_set_destroy(old);
    ruleset_free(&old_ruleset);
}

/* --- the senders --- */

/* A frame counts as sent only if the kernel accepted it. */
static void send_burst(struct sender *sender)
{
    unsigned char frame[RIG_HEADER + FRAME];
    struct fixture *fixture = sender->fixture;
    for (unsigned i = 0; i < BURST; i++) {
        unsigned to = SENDERS + i % (NODES - SENDERS);
        rig_make_frame(frame, fixture->rig.network.macs[to], atomic_load(&fixture->epoch), FRAME);
        if (send(sender->raw, frame, sizeof(frame), 0) == (ssize_t)sizeof(frame))
            sender->sent++;
    }
}

static void *run_sender(void *context)
{
    struct sender *sender = context;
    while (!atomic_load(&sender->stop)) {
        pthread_mutex_lock(&sender->lock);
        send_burst(sender);
        pthread_mutex_unlock(&sender->lock);
        monotonic_sleep_until(monotonic_now_ns() + PAUSE_NS); /* Let the planes run. */
    }
    return NULL;
}

/* Changes the number in new frames. On return, no sender is still using the old one. */
static void set_epoch(struct fixture *fixture, uint32_t epoch)
{
    for (unsigned i = 0; i < SENDERS; i++)
        pthread_mutex_lock(&fixture->senders[i].lock);
    atomic_store(&fixture->epoch, epoch);
    for (unsigned i = 0; i < SENDERS; i++)
        pthread_mutex_unlock(&fixture->senders[i].lock);
}

/* --- the fixture --- */

static void fixture_open(struct fixture *fixture)
{
    struct rig *rig = &fixture->rig;
    memset(fixture, 0, sizeof(*fixture));
    rig_open(rig, (struct rig_options){
                      .nodes = NODES, .workers = PLANES, .ring_bytes = 12 << 20, .quiet = true});
    assert_int_equal(captures_create(PLANES, 1 << 20, &fixture->captures, NULL), 0);
    pthread_mutex_init(&fixture->lock, NULL);
    pthread_cond_init(&fixture->changed, NULL);
    for (unsigned i = 0; i < NODES; i++)
        fixture->receivers[i] = rig_open_raw(rig, i);
    for (unsigned i = 0; i < PLANES; i++) {
        plane_threads[i] = (struct plane_thread){fixture, i};
        loop_set_turn_start(rig->workers[i].loop, apply_published, &plane_threads[i]);
        assert_int_equal(pthread_create(&fixture->planes[i], NULL, run_plane, &plane_threads[i]),
                         0);
    }
    rig->publish = publish;
    for (unsigned i = 0; i < SENDERS; i++) {
        struct sender *sender = &fixture->senders[i];
        sender->fixture = fixture;
        sender->raw = fixture->receivers[i];
        pthread_mutex_init(&sender->lock, NULL);
        assert_int_equal(pthread_create(&sender->thread, NULL, run_sender, sender), 0);
    }
}

static uint64_t counted(struct fixture *fixture)
{
    uint64_t count = 0;
    for (unsigned from = 0; from < SENDERS; from++) {
        for (int cause = 0; cause < FAULT_CAUSES; cause++)
            count += rig_stray(&fixture->rig, from, (enum fault_cause)cause);
        for (unsigned to = SENDERS; to < NODES; to++) {
            count += rig_units(&fixture->rig, from, to);
            for (int cause = 0; cause < FAULT_CAUSES; cause++)
                count += rig_dropped(&fixture->rig, from, to, (enum fault_cause)cause);
        }
    }
    return count;
}

static uint64_t stop_senders(struct fixture *fixture)
{
    uint64_t sent = 0;
    for (unsigned i = 0; i < SENDERS; i++) {
        atomic_store(&fixture->senders[i].stop, true);
        pthread_join(fixture->senders[i].thread, NULL);
        pthread_mutex_destroy(&fixture->senders[i].lock);
        sent += fixture->senders[i].sent;
    }
    return sent;
}

static void await_counted(struct fixture *fixture, uint64_t sent)
{
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (counted(fixture) != sent) {
        if (monotonic_now_ns() > deadline_ns)
            fail_msg("%llu frames were sent, %llu are counted", (unsigned long long)sent,
                     (unsigned long long)counted(fixture));
        monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);
    }
}

/* Checks that every sent frame was counted, and frees the fixture. */
static void fixture_close(struct fixture *fixture)
{
    uint64_t sent = stop_senders(fixture);
    assert_compare(sent, >, 0);
    await_counted(fixture, sent);
    atomic_store(&fixture->stopping, true);
    for (unsigned i = 0; i < PLANES; i++) {
        loop_wake(fixture->rig.workers[i].loop);
        pthread_join(fixture->planes[i], NULL);
    }
    for (unsigned i = 0; i < NODES; i++)
        close(fixture->receivers[i]);
    rig_close(&fixture->rig);
    capture_set_destroy(fixture->rig.captures);
    captures_destroy(fixture->captures);
    ruleset_free(&fixture->published);
    pthread_cond_destroy(&fixture->changed);
    pthread_mutex_destroy(&fixture->lock);
}

/* --- the tests --- */

static void cut_both(struct fixture *fixture, unsigned to)
{
    struct ruleset_partition partition = {.name = "p"};
    for (unsigned from = 0; from < SENDERS; from++)
        ruleset_partition_add_link(&partition, rig_name(from), rig_name(to));
    ruleset_add_partition(&fixture->rig.ruleset, &partition);
    ruleset_partition_free(&partition);
    rig_apply(&fixture->rig);
}

/* Drains the socket, and returns how many frames carried this number. */
static unsigned count_of_epoch(int receiver, uint32_t epoch)
{
    unsigned count = 0;
    for (uint32_t number; rig_take_number(receiver, &number);)
        count += number == epoch;
    return count;
}

static void await_epoch(struct fixture *fixture, unsigned node, uint32_t epoch)
{
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (count_of_epoch(fixture->receivers[node], epoch) == 0)
        if (monotonic_now_ns() > deadline_ns)
            fail_msg("no frame arrived at node %u", node + 1);
}

/* Neither plane may deliver a frame that was sent after the cut was published. Frames that reach
 * the other node show that enough time has passed. */
static void nothing_crosses_a_cut_once_it_is_published(void **state)
{
    static struct fixture fixture;
    (void)state;
    fixture_open(&fixture);
    struct ruleset_fault delay = {.name = "d", .type = RULESET_LATENCY};
    delay.latency.delay_ns = 2 * NS_PER_MS;
    rig_add_fault(&fixture.rig, 0, 2, delay);
    for (uint32_t i = 0; i < CHANGES; i++) {
        uint32_t open = 2 * i + 1, cut = open + 1;
        set_epoch(&fixture, open);
        await_epoch(&fixture, 2, open);
        cut_both(&fixture, 2);
        set_epoch(&fixture, cut);
        await_epoch(&fixture, 3, cut);
        assert_int_equal(count_of_epoch(fixture.receivers[2], cut), 0);
        rig_heal(&fixture.rig);
    }
    fixture_close(&fixture);
}

static void change_port(struct fixture *fixture, unsigned node)
{
    if (fixture->rig.ports[node]) {
        rig_remove_port(&fixture->rig, node);
    } else {
        rig_add_port(&fixture->rig, node);
        rig_apply(&fixture->rig);
    }
}

/* A plane must never send through a port that has just been unmapped. */
static void ports_are_added_and_removed_under_load(void **state)
{
    static struct fixture fixture;
    (void)state;
    fixture_open(&fixture);
    struct ruleset_fault delay = {.name = "d", .type = RULESET_LATENCY};
    delay.latency.delay_ns = NS_PER_MS;
    rig_add_fault(&fixture.rig, 1, 3, delay);
    for (unsigned i = 0; i < CHANGES; i++)
        change_port(&fixture, SENDERS + i % (NODES - SENDERS));
    fixture_close(&fixture);
}

/* Reads a limited amount, because packets may arrive as fast as they are read. */
static void read_some(struct capture *capture, unsigned char *buffer, uint64_t *bytes)
{
    for (int i = 0; i < 8; i++)
        *bytes += capture_read(capture, monotonic_now_ns(), buffer, CAPTURE_READ_MIN);
}

/* Both planes write into each capture, and look up the partition's name for their drops. */
static void captures_begin_and_end_under_load(void **state)
{
    static unsigned char buffer[CAPTURE_READ_MIN];
    static struct fixture fixture;
    const struct capture_spec whole = {.filter = "", .snaplen = CAPTURE_SNAPLEN_DEFAULT};
    uint64_t bytes = 0;
    (void)state;
    fixture_open(&fixture);
    for (unsigned i = 0; i < CHANGES; i++) {
        struct capture *capture;
        assert_int_equal(capture_open(fixture.captures, &whole, &capture, NULL), 0);
        rig_apply(&fixture.rig);
        set_epoch(&fixture, i + 1);
        await_epoch(&fixture, 3, i + 1);
        cut_both(&fixture, 2);
        read_some(capture, buffer, &bytes);
        capture_leave(capture);
        rig_heal(&fixture.rig);
        capture_close(capture);
    }
    assert_compare(bytes, >, CHANGES * FRAME);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_crosses_a_cut_once_it_is_published),
        cmocka_unit_test(ports_are_added_and_removed_under_load),
        cmocka_unit_test(captures_begin_and_end_under_load),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
