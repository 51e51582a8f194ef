#include "chaos/process/reach.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/resolver.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"

/* This limit also stops a cluster that keeps a processor busy while it waits. */
enum { RETRY_LIMIT_S = 40, RETRIES_MIN = 3 };
enum { ADDRESSES_MAX = 32, NAMED_MAX = 3, LOOKUPS_MAX = 1024 };

struct allowed_server {
    struct address address;
    char *name; /* This is NULL if the user has given an address. */
};

struct lookup {
    struct address host;
    char *name;
};

struct outside_server {
    char *name;
    char *link;             /* Only a Unix socket has this. */
    struct address address; /* Only the others have this. */
    bool is_udp, is_wanted;
    bool is_used; /* It is an allowed Unix socket to which the cluster has connected. */
    /* These describe the attempts since a node last opened a new port. */
    uint64_t attempts, first_ns, latest_ns;
};

static struct {
    bool advises_option, is_closed;
    struct allowed_server *allowed;
    struct address *name_servers;
    char **paths;
    size_t allowed_count, name_server_count, path_count;
    /* The lock guards the remaining members. */
    bool has_started, is_client_wrong, is_using_allowed;
    struct lookup lookups[LOOKUPS_MAX]; /* The newest replaces the oldest. */
    size_t lookup_count;
    struct outside_server *servers;
    size_t server_count, socket_count;
    uint64_t socket_uses;
} reach;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- the rules ------------------------------------------------------------------------------- */

/* A client of localhost may use either address family for the same server. */
static struct address normalize(const struct address *address)
{
    uint8_t ipv4[4] = {127, 0, 0, 1};
    bool is_localhost = address_is_any(address);
    if (!is_localhost && address_get_ipv4(address, ipv4))
        return address_from_bytes(ipv4, sizeof(ipv4), address_port(address));
    if (is_localhost || address_is_loopback(address))
        return address_from_bytes("\177\0\0\1", sizeof(ipv4), address_port(address));
    return *address;
}

static void allow_address(struct address address, uint16_t port, const char *name)
{
    address_set_port(&address, port);
    ARRAY_APPEND(
        reach.allowed, reach.allowed_count,
        (struct allowed_server){normalize(&address), name ? memory_copy_text(name) : NULL});
}

[[nodiscard]]
static int allow_server(const char *server, struct error *error)
{
    struct address address;
    struct addrinfo *found = NULL;
    char host[ADDRESS_NAME_MAX];
    uint16_t port;
    int code = address_parse_named(server, &address, host, sizeof(host), &port, error);
    if (code < 0)
        return code;
    if (address.length) {
        allow_address(address, port, NULL);
        return 0;
    }
    code = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (code != 0)
        return error_set(error, -ENOENT,
                         "the allowed server %s cannot be resolved (%s): correct its name, or give "
                         "its address",
                         server, gai_strerror(code));
    for (const struct addrinfo *each = found; each; each = each->ai_next) {
        address.length = each->ai_addrlen;
        memcpy(&address.storage, each->ai_addr, each->ai_addrlen);
        allow_address(address, port, host);
    }
    freeaddrinfo(found);
    return 0;
}

[[nodiscard]]
static int allow_socket(const char *path, struct error *error)
{
    struct stat status;
    char real[PATH_MAX];
    if (!realpath(path, real) || stat(real, &status) < 0 || !S_ISSOCK(status.st_mode))
        return error_set(error, -ENOTSOCK,
                         "%s is allowed, but it is not a Unix socket: start its server first, or "
                         "correct the path",
                         path);
    ARRAY_APPEND(reach.paths, reach.path_count, memory_copy_text(real));
    return 0;
}

void reach_advise_option(void)
{
    reach.advises_option = true;
}

int reach_close(const char *allowed, struct error *error)
{
    assert(!reach.is_closed);
    char *lines = memory_copy_text(allowed);
    int code = 0;
    reach.is_closed = true;
    for (char *rest = lines; code == 0 && rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        code = *line == '/' ? allow_socket(line, error) : allow_server(line, error);
    }
    free(lines);
    reach.name_server_count = resolver_list_servers(&reach.name_servers);
    for (size_t i = 0; i < reach.name_server_count; i++)
        reach.name_servers[i] = normalize(&reach.name_servers[i]);
    return code;
}

bool reach_is_closed(void)
{
    return reach.is_closed;
}

const struct address *reach_allowed_at(size_t index)
{
    return index < reach.allowed_count ? &reach.allowed[index].address : NULL;
}

const char *const reach_lookup_directories[] = {
    "/run/nscd",         "/run/nslcd",          "/run/systemd/resolve", "/run/systemd/userdb",
    "/run/avahi-daemon", "/run/samba/winbindd", "/var/lib/sss/pipes",   NULL};

static bool serves_lookups(const char *path)
{
    for (const char *const *directory = reach_lookup_directories; *directory; directory++)
        if (file_tree_is_within(path, *directory))
            return true;
    return false;
}

bool reach_allows_socket(const char *path)
{
    for (size_t i = 0; i < reach.path_count; i++)
        if (strcmp(path, reach.paths[i]) == 0)
            return true;
    return serves_lookups(path);
}

static bool is_name_server(const struct address *server)
{
    for (size_t i = 0; i < reach.name_server_count; i++)
        if (address_equals(server, &reach.name_servers[i]))
            return true;
    return false;
}

/* Returns the newest name that has led to the host, or NULL. Unless `wanted` is NULL, no other name
 * counts. */
static const char *find_name(const struct address *host, const char *wanted)
{
    for (size_t age = 1; age <= reach.lookup_count && age <= LOOKUPS_MAX; age++) {
        const struct lookup *lookup = &reach.lookups[(reach.lookup_count - age) % LOOKUPS_MAX];
        if (address_same_host(host, &lookup->host) &&
            (!wanted || strcasecmp(wanted, lookup->name) == 0))
            return lookup->name;
    }
    return NULL;
}

static bool is_allowed(const struct address *server)
{
    for (size_t i = 0; i < reach.allowed_count; i++) {
        const struct allowed_server *allowed = &reach.allowed[i];
        if (address_port(server) != address_port(&allowed->address))
            continue;
        if (address_same_host(server, &allowed->address) ||
            (allowed->name && find_name(server, allowed->name)))
            return true;
    }
    return false;
}

void reach_note_name(const char *name, const struct address *host)
{
    pthread_mutex_lock(&lock);
    if (!find_name(host, name)) {
        struct lookup *lookup = &reach.lookups[reach.lookup_count++ % LOOKUPS_MAX];
        free(lookup->name);
        *lookup = (struct lookup){*host, memory_copy_text(name)};
    }
    pthread_mutex_unlock(&lock);
}

/* ---- the attempts ---------------------------------------------------------------------------- */

static void count_attempt(struct outside_server *server)
{
    server->is_wanted = true;
    server->latest_ns = monotonic_now_ns();
    if (server->attempts++ == 0)
        server->first_ns = server->latest_ns;
}

static bool is_full(void)
{
    return reach.server_count - reach.socket_count == ADDRESSES_MAX;
}

/* A name is better than its addresses, because it means more to the user, and they may change. */
static void record_refusal(const struct address *address, bool is_udp)
{
    const char *host = find_name(address, NULL);
    char formatted[ADDRESS_TEXT_MAX];
    struct text name = {0};
    size_t index = 0;
    if (host)
        text_append(&name, "%s:%u", host, address_port(address));
    else
        text_append(&name, "%s", address_format(address, formatted));
    while (index < reach.server_count && strcmp(reach.servers[index].name, name.data) != 0)
        index++;
    if (index == reach.server_count && !is_full())
        ARRAY_APPEND(reach.servers, reach.server_count,
                     (struct outside_server){.name = memory_copy_text(name.data),
                                             .address = *address,
                                             .is_udp = is_udp});
    if (index < reach.server_count)
        count_attempt(&reach.servers[index]);
    text_free(&name);
}

bool reach_admit(const struct address *server, bool is_udp)
{
    const struct address address = normalize(server);
    if (!reach.is_closed || is_name_server(&address))
        return true;
    pthread_mutex_lock(&lock);
    bool may_pass = is_allowed(&address);
    if (!may_pass)
        record_refusal(&address, is_udp);
    pthread_mutex_unlock(&lock);
    return may_pass;
}

static void clear_access_time(const char *link)
{
    utimensat(AT_FDCWD, link, (struct timespec[]){{0}, {0}}, AT_SYMLINK_NOFOLLOW);
}

void reach_watch_socket(const char *path, const char *link)
{
    assert(reach.is_closed);
    if (serves_lookups(path))
        return;
    clear_access_time(link);
    pthread_mutex_lock(&lock);
    ARRAY_APPEND(
        reach.servers, reach.server_count,
        (struct outside_server){.name = memory_copy_text(path), .link = memory_copy_text(link)});
    reach.socket_count++;
    pthread_mutex_unlock(&lock);
}

static void count_socket_use(struct outside_server *server)
{
    server->is_used = true;
    reach.socket_uses++;
    reach.is_using_allowed |= reach.has_started;
}

/* A cluster that has bound its own socket to a path does not need the host's. */
static void poll_sockets(void)
{
    for (size_t i = 0; i < reach.server_count; i++) {
        struct outside_server *server = &reach.servers[i];
        struct stat status;
        if (!server->link)
            continue;
        if (lstat(server->link, &status) == 0 && status.st_atime != 0) {
            clear_access_time(server->link);
            if (reach_allows_socket(server->name))
                count_socket_use(server);
            else
                count_attempt(server);
        }
        if (server->is_wanted)
            server->is_wanted = lstat(server->name, &status) == 0 && S_ISLNK(status.st_mode);
    }
}

void reach_note_own_port(uint16_t port)
{
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < reach.server_count; i++) {
        struct outside_server *server = &reach.servers[i];
        server->attempts = 0;
        if (!server->link && address_is_loopback(&server->address))
            server->is_wanted &= address_port(&server->address) != port;
    }
    pthread_mutex_unlock(&lock);
}

/* ---- the use of allowed servers -------------------------------------------------------------- */

void reach_note_traffic(const struct address *server)
{
    const struct address address = normalize(server);
    pthread_mutex_lock(&lock);
    reach.is_using_allowed |= is_allowed(&address) && !is_name_server(&address);
    pthread_mutex_unlock(&lock);
}

/* The server's end of a connection belongs to the client's network. It has the path to which the
 * server has bound its socket, which may lie in another mount namespace. */
void reach_note_open_sockets(const char *table)
{
    struct text ending = {0};
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < reach.server_count; i++) {
        text_clear(&ending);
        text_append(&ending, "%s\n", basename(reach.servers[i].name));
        reach.is_using_allowed |= reach.servers[i].is_used && strstr(table, ending.data);
    }
    pthread_mutex_unlock(&lock);
    text_free(&ending);
}

bool reach_is_using_allowed(void)
{
    pthread_mutex_lock(&lock);
    poll_sockets();
    bool is_using = reach.is_using_allowed;
    pthread_mutex_unlock(&lock);
    return is_using;
}

uint64_t reach_count_socket_uses(void)
{
    pthread_mutex_lock(&lock);
    poll_sockets();
    uint64_t count = reach.socket_uses;
    pthread_mutex_unlock(&lock);
    return count;
}

/* ---- the reports ----------------------------------------------------------------------------- */

/* Datagrams are mostly metrics or logs, for which nobody waits. */
static bool may_be_awaited(const struct outside_server *server)
{
    return server->is_wanted && !server->is_udp;
}

static bool is_awaited(const struct outside_server *server)
{
    return may_be_awaited(server) && server->attempts >= RETRIES_MIN &&
           server->latest_ns - server->first_ns >= RETRY_LIMIT_S * NS_PER_S;
}

int reach_check_start(struct error *error)
{
    bool waits = false;
    if (!reach.is_closed)
        return 0;
    pthread_mutex_lock(&lock);
    poll_sockets();
    for (size_t i = 0; !reach.has_started && i < reach.server_count; i++)
        waits |= is_awaited(&reach.servers[i]);
    pthread_mutex_unlock(&lock);
    if (!waits)
        return 0;
    return error_set(error, -EPERM, "it has kept trying for %d s", RETRY_LIMIT_S);
}

bool reach_has_started(void)
{
    pthread_mutex_lock(&lock);
    bool has_started = reach.has_started;
    pthread_mutex_unlock(&lock);
    return has_started;
}

bool reach_has_refused(void)
{
    bool has_refused = false;
    pthread_mutex_lock(&lock);
    poll_sockets();
    for (size_t i = 0; i < reach.server_count; i++)
        has_refused |= may_be_awaited(&reach.servers[i]);
    pthread_mutex_unlock(&lock);
    return has_refused;
}

static int compare_latest_first(const void *a, const void *b)
{
    const struct outside_server *one = a, *other = b;
    return (one->latest_ns < other->latest_ns) - (one->latest_ns > other->latest_ns);
}

static int compare_names(const void *a, const void *b)
{
    const struct outside_server *one = a, *other = b;
    return strcmp(one->name, other->name);
}

static void sort_servers(int (*compare)(const void *a, const void *b))
{
    if (reach.server_count)
        qsort(reach.servers, reach.server_count, sizeof(*reach.servers), compare);
}

/* Appends the step that allows the first few wanted servers, or nothing if there are none. */
static void append_remedy(struct text *remedy)
{
    struct text list = {0};
    size_t count = 0;
    for (size_t i = 0; i < reach.server_count && count < NAMED_MAX; i++) {
        if (!reach.servers[i].is_wanted)
            continue;
        if (reach.advises_option)
            text_append(&list, "%s--allow %s", count ? " " : "", reach.servers[i].name);
        else
            text_append(&list, "%s\"%s\"", count ? ", " : "", reach.servers[i].name);
        count++;
    }
    if (count && reach.advises_option)
        text_append(remedy, "add %s", list.data);
    else if (count && (reach.allowed_count || reach.path_count))
        text_append(remedy, "add %s to the cluster's key 'allow'", list.data);
    else if (count)
        text_append(remedy, "give the experiment's cluster the line allow: [%s]", list.data);
    text_free(&list);
}

/* A registry, its mirror or a proxy can have any port. */
static bool may_want_download(void)
{
    for (size_t i = 0; !reach.has_started && i < reach.server_count; i++)
        if (may_be_awaited(&reach.servers[i]) && !reach.servers[i].link)
            return true;
    return false;
}

/* A message that has filled its buffer ends after a whole word, and marks the omission. */
static void mark_truncation(struct error *error)
{
    static const char mark[] = " ...";
    if (strlen(error->message) < sizeof(error->message) - 1)
        return;
    char *space = memrchr(error->message, ' ', sizeof(error->message) - sizeof(mark));
    if (space)
        memcpy(space, mark, sizeof(mark));
}

/* -EDESTADDRREQ means that the client addresses no node, which --allow would make worse. */
int reach_explain(int code, struct error *error)
{
    struct text remedy = {0};
    pthread_mutex_lock(&lock);
    poll_sockets();
    sort_servers(compare_latest_first);
    reach.is_client_wrong = code == -EDESTADDRREQ;
    if (code < 0 && code != -ECANCELED && !reach.is_client_wrong)
        append_remedy(&remedy);
    if (remedy.length && may_want_download())
        text_append(&remedy, "; for a download, install the dependencies first");
    reach.has_started = true;
    pthread_mutex_unlock(&lock);
    if (!remedy.length)
        return code;
    const struct error cause = *error;
    error_fill(error, code, cause.place,
               "the cluster wanted a server that Sever did not start: if its data may change, %s",
               remedy.data);
    error_append_details(error, "; without that server, %s", cause.message);
    mark_truncation(error);
    text_free(&remedy);
    return code;
}

/* The order is fixed, so that a try can merge the warnings of its runs. */
void reach_append_warnings(struct text *warnings)
{
    struct text names = {0}, remedy = {0};
    pthread_mutex_lock(&lock);
    poll_sockets();
    sort_servers(compare_names);
    for (size_t i = 0; i < reach.server_count; i++)
        if (reach.servers[i].is_wanted)
            text_append(&names, "%s%s", names.length ? ", " : "", reach.servers[i].name);
    if (is_full())
        text_append(&names, " and perhaps others");
    if (!reach.is_client_wrong)
        append_remedy(&remedy);
    pthread_mutex_unlock(&lock);
    if (names.length)
        text_append(
            warnings, "the cluster was kept from reaching %s, which Sever did not start%s%s\n",
            names.data, remedy.length ? "; if the test needs that, " : "", text_get(&remedy));
    text_free(&names);
    text_free(&remedy);
}
