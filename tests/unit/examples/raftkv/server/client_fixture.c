#include "tests/unit/examples/raftkv/server/client_fixture.h"

int set_up(void **state)
{
    struct fixture *fixture = memory_allocate_zeroed(1, sizeof(*fixture));
    struct error error = {0};
    enum options_action action;
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/client-XXXXXX");
    assert_non_null(files_begin(fixture->directory));
    const char *argv[] = {"raftkv",
                          "--id",
                          "n1",
                          "--data",
                          fixture->directory,
                          "--log-level",
                          "error",
                          "--election-timeout",
                          "60s"};
    assert_int_equal(raftkv_options_parse(sizeof(argv) / sizeof(argv[0]), (char **)(uintptr_t)argv,
                                          &fixture->options, &action, &error),
                     0);
    assert_int_equal(address_parse("127.0.0.1:0", &fixture->options.common.client_address, &error),
                     0);
    fixture->options.common.peer_address = fixture->options.common.client_address;
    assert_int_equal(server_open(&fixture->server, &fixture->options, &error), 0);
    struct sockaddr_in bound;
    socklen_t length = sizeof(bound);
    assert_int_equal(
        getsockname(fixture->server.clients.listener.watch.fd, (struct sockaddr *)&bound, &length),
        0);
    fixture->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fixture->fd, (const struct sockaddr *)&bound, length), 0);
    *state = fixture;
    return 0;
}

int tear_down(void **state)
{
    struct fixture *fixture = *state;
    close(fixture->fd);
    bytes_free(&fixture->to_go);
    bytes_free(&fixture->got);
    server_close(&fixture->server);
    files_end(fixture->directory);
    free(fixture);
    return 0;
}

/* ------------------------------------------------------------------------------ the client --- */

void add_command(struct fixture *fixture, const char *words[], size_t count)
{
    bytes_append_format(&fixture->to_go, "*%zu\r\n", count);
    for (size_t i = 0; i < count; i++)
        resp_write_bulk(&fixture->to_go, words[i], strlen(words[i]));
}

void add_line(struct fixture *fixture, const char *line)
{
    bytes_append_format(&fixture->to_go, "%s\r\n", line);
}

char *make_value(size_t length)
{
    char *value = memory_allocate_zeroed(1, length + 1);
    memset(value, 'v', length);
    return value;
}

static void send_some(struct fixture *fixture)
{
    size_t length = bytes_length(&fixture->to_go);
    if (length == 0)
        return;
    ssize_t sent =
        send(fixture->fd, bytes_get(&fixture->to_go), length, MSG_NOSIGNAL | MSG_DONTWAIT);
    assert_true(sent >= 0 || errno == EAGAIN);
    if (sent > 0)
        bytes_consume(&fixture->to_go, (size_t)sent);
}

void read_some(struct fixture *fixture)
{
    uint8_t *room = bytes_reserve(&fixture->got, 1 << 18);
    ssize_t got = recv(fixture->fd, room, 1 << 18, MSG_DONTWAIT);
    assert_true(got > 0 || (got < 0 && errno == EAGAIN));
    if (got > 0)
        bytes_commit(&fixture->got, (size_t)got);
}

bool take_response(struct fixture *fixture, char start[16], size_t *length)
{
    const char *bytes = (const char *)bytes_get(&fixture->got);
    size_t there = bytes_length(&fixture->got);
    const char *end = there ? memchr(bytes, '\n', there) : NULL;
    if (!end)
        return false;
    size_t whole = (size_t)(end - bytes) + 1;
    if (bytes[0] == '$')
        whole += (size_t)strtoul(bytes + 1, NULL, 10) + 2;
    if (there < whole)
        return false;
    snprintf(start, 16, "%.*s", (int)(end - bytes - 1), bytes);
    *length = whole;
    bytes_consume(&fixture->got, whole);
    return true;
}

/* ---------------------------------------------------------------------------- the server --- */

void turn(struct fixture *fixture)
{
    struct server *server = &fixture->server;
    send_some(fixture);
    assert_int_equal(
        loop_turn(server->loop, clients_flush(server) ? 0 : monotonic_now_ns() + NS_PER_MS), 0);
    requests_settle(&server->node);
    clients_flush(server);
}

unsigned count_state(const struct server *server, enum request_state state)
{
    unsigned count = 0;
    for (const struct request *request = server->node.first_request; request;
         request = request->next)
        count += request->state == state;
    return count;
}

void await_waiting(struct fixture *fixture, unsigned count)
{
    uint64_t end = monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
    while (count_state(&fixture->server, REQUEST_WAITING) != count) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
    }
}

size_t await_answer(struct fixture *fixture, char start[16])
{
    size_t length = 0;
    uint64_t end = monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
    while (!take_response(fixture, start, &length)) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
        read_some(fixture);
    }
    return length;
}

void submit_all(struct server *server)
{
    server->node.status.leader = server->options->self;
    requests_submit(&server->node, &server->node.actions);
    server->node.status.leader = RAFT_NONE;
    raft_actions_clear(&server->node.actions);
    assert_int_equal(server->node.waiting_count, 0);
}

void grant_reads(struct server *server)
{
    submit_all(server);
    struct raft_read read = {.request = server->node.next_batch - 1, .granted = true};
    requests_note_read(&server->node, &read);
}

void refuse_writes(struct server *server)
{
    submit_all(server);
    while (server->node.first_request) {
        struct raft_proposal full = {.request = server->node.first_request->id,
                                     .result = RAFT_PROPOSAL_FULL};
        requests_note_proposal(&server->node, &full);
    }
}
