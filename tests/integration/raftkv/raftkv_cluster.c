#include "tests/integration/raftkv/raftkv_cluster.h"

char program[512];
struct cluster cluster;

/* ---------------------------------------------------------------------------- processes --- */

void start_node(unsigned i)
{
    char id[8], data[96], log[96];
    snprintf(id, sizeof(id), "n%u", i + 1);
    snprintf(data, sizeof(data), "%s/n%u", cluster.directory, i + 1);
    snprintf(log, sizeof(log), "%s/n%u.log", cluster.directory, i + 1);
    const char *argv[16] = {program,  "--id",          id,        "--data",     data,
                            "--bind", cluster.host[i], "--peers", cluster.peers};
    size_t count = 9;
    for (size_t e = 0; e < 4 && cluster.extra[e]; e++)
        argv[count++] = cluster.extra[e];
    if (cluster.joins[i])
        argv[count++] = "--join";
    pid_t parent = getpid();
    pid_t pid = fork();
    assert_compare(pid, >=, 0);
    if (pid == 0) {
        int fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
        dup2(fd, STDERR_FILENO);
        struct rlimit limit = {.rlim_cur = 32, .rlim_max = cluster.descriptors};
        bool good = !cluster.descriptors || setrlimit(RLIMIT_NOFILE, &limit) == 0;
        if (good && getppid() == parent)
            execv(program, (char *const *)(uintptr_t)argv);
        _exit(127);
    }
    cluster.pid[i] = pid;
}

int wait_for_exit(unsigned i)
{
    int status;
    assert_int_equal(waitpid(cluster.pid[i], &status, 0), cluster.pid[i]);
    cluster.pid[i] = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void kill_node(unsigned i, int number)
{
    if (!cluster.pid[i])
        return;
    kill(cluster.pid[i], number);
    wait_for_exit(i);
}

bool exits_in_time(unsigned i, int *code)
{
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    int status;
    while (waitpid(cluster.pid[i], &status, WNOHANG) == 0) {
        if (monotonic_now_ns() > end)
            return false;
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
    cluster.pid[i] = 0;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return true;
}

int set_up(void **state)
{
    (void)state;
    static unsigned turn;
    memset(&cluster, 0, sizeof(cluster));
    snprintf(cluster.directory, sizeof(cluster.directory), "/tmp/raftkv-XXXXXX");
    assert_non_null(files_begin(cluster.directory));
    unsigned id = (unsigned)getpid() * 16 + turn++;
    unsigned second = id / 250 % 100 + 128, third = id % 250 + 1;
    size_t used = 0;
    for (unsigned i = 0; i < SLOTS; i++)
        snprintf(cluster.host[i], sizeof(cluster.host[i]), "127.%u.%u.%u", second, third, i + 1);
    for (unsigned i = 0; i < NODES; i++) {
        used += (size_t)snprintf(cluster.peers + used, sizeof(cluster.peers) - used,
                                 "%sn%u=%s:16379", i ? "," : "", i + 1, cluster.host[i]);
    }
    return 0;
}

int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SLOTS; i++)
        if (cluster.pid[i])
            kill(cluster.pid[i], SIGCONT);
    for (unsigned i = 0; i < SLOTS; i++)
        kill_node(i, SIGKILL);
    files_end(cluster.directory);
    return 0;
}

/* ------------------------------------------------------------------------------- client --- */

struct connection dial(unsigned i)
{
    return (struct connection){.fd = raftkv_dial(cluster.host[i], 5)};
}

bool read_line(struct connection *connection, char *line)
{
    for (size_t length = 0; length < REPLY_MAX - 1; length++) {
        if (recv(connection->fd, &line[length], 1, 0) != 1)
            return false;
        if (line[length] == '\n') {
            line[length > 0 && line[length - 1] == '\r' ? length - 1 : length] = '\0';
            return true;
        }
    }
    return false;
}

bool read_reply(struct connection *connection, char *reply)
{
    if (!read_line(connection, reply))
        return false;
    if (reply[0] == '+' || reply[0] == ':') {
        memmove(reply, reply + 1, strlen(reply));
    } else if (reply[0] == '$') {
        long size = strtol(reply + 1, NULL, 10);
        if (size < 0) {
            strncpy(reply, "(nil)", REPLY_MAX);
            return true;
        }
        assert_compare(size, <, REPLY_MAX - 2);
        if (recv(connection->fd, reply, (size_t)size + 2, MSG_WAITALL) != size + 2)
            return false;
        reply[size] = '\0';
    }
    return true;
}

bool ask(struct connection *connection, const char *command, char *reply)
{
    char line[512];
    int length = snprintf(line, sizeof(line), "%s\r\n", command);
    return connection->fd >= 0 &&
           send(connection->fd, line, (size_t)length, MSG_NOSIGNAL) == length &&
           read_reply(connection, reply);
}

void hang_up(struct connection *connection)
{
    if (connection->fd >= 0)
        close(connection->fd);
    connection->fd = -1;
}

bool query_node(unsigned i, const char *command, char *reply)
{
    struct connection connection = dial(i);
    bool good = ask(&connection, command, reply);
    hang_up(&connection);
    return good;
}

bool info_has(unsigned i, const char *line)
{
    char reply[REPLY_MAX], wanted[64];
    snprintf(wanted, sizeof(wanted), "\n%s\r", line);
    return query_node(i, "INFO", reply) && strstr(reply, wanted);
}

void show_logs(void)
{
    char line[512], path[96];
    for (unsigned i = 0; i < SLOTS; i++) {
        snprintf(path, sizeof(path), "%s/n%u.log", cluster.directory, i + 1);
        FILE *file = fopen(path, "r");
        while (file && fgets(line, sizeof(line), file))
            fputs(line, stderr);
        if (file)
            fclose(file);
    }
}

bool log_has(unsigned i, const char *text)
{
    char line[512], path[96];
    bool found = false;
    snprintf(path, sizeof(path), "%s/n%u.log", cluster.directory, i + 1);
    FILE *file = fopen(path, "r");
    while (file && !found && fgets(line, sizeof(line), file))
        found = strstr(line, text) != NULL;
    if (file)
        fclose(file);
    return found;
}

unsigned await_leader(unsigned allowed)
{
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    while (monotonic_now_ns() < end) {
        unsigned leader = SLOTS;
        bool ready = true;
        for (unsigned i = 0; i < SLOTS; i++) {
            if (!(allowed & (1u << i)))
                continue;
            if (info_has(i, "role:leader"))
                leader = i;
            ready = ready && info_has(i, "quorum:yes") && !info_has(i, "leader:none");
        }
        if (ready && leader < SLOTS)
            return leader;
        monotonic_sleep_until(monotonic_now_ns() + 10 * NS_PER_MS);
    }
    show_logs();
    fail_msg("no leader in time");
    return 0;
}

void await_reply(unsigned i, const char *command, const char *wanted)
{
    char reply[REPLY_MAX] = "";
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    while (monotonic_now_ns() < end) {
        if (query_node(i, command, reply) && strcmp(reply, wanted) == 0)
            return;
        monotonic_sleep_until(monotonic_now_ns() + 10 * NS_PER_MS);
    }
    show_logs();
    fail_msg("n%u answers '%s' to %s, not '%s'", i + 1, reply, command, wanted);
}

void use_long_election_timeout(void)
{
    cluster.extra[0] = "--election-timeout";
    cluster.extra[1] = RAFTKV_LONG_ELECTION;
}

unsigned start_all(void)
{
    for (unsigned i = 0; i < NODES; i++)
        start_node(i);
    return await_leader(7);
}
