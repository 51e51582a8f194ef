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
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/resolver.h"
#include "proxy/base/array.h"
#include "proxy/base/ci.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"

enum { HTTP_PORT = 80, HTTPS_PORT = 443, SOCKS_PORT = 1080 };
/* Many scripts wait 15 or 30 s for an optional server, and then go on without it. */
enum { RETRY_LIMIT_S = 40, RETRIES_MIN = 3 };
enum { ADDRESSES_MAX = 32, NAMED_MAX = 3 };

struct outside_server {
    char *name;
    char *link;             /* Only a Unix socket has this. */
    struct address address; /* Only the others have this. */
    bool is_udp, is_wanted;
    /* These describe the attempts since a node last opened a new port. */
    uint64_t attempts, first_ns, latest_ns;
};

static struct {
    bool is_closed, has_started, is_client_wrong;
    struct address *addresses; /* those of rules 1 and 2 */
    char **paths;
    size_t address_count, path_count;
    struct outside_server *servers;
    size_t server_count, socket_count;
    uint64_t socket_uses;
} reach;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* It guards the servers. */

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

static void allow_address(struct address address, uint16_t port)
{
    address_set_port(&address, port);
    ARRAY_APPEND(reach.addresses, reach.address_count, normalize(&address));
}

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
        allow_address(address, port);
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
        allow_address(address, port);
    }
    freeaddrinfo(found);
    return 0;
}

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

static void allow_name_servers(void)
{
    struct address *servers;
    size_t count = resolver_list_servers(&servers);
    for (size_t i = 0; i < count; i++)
        allow_address(servers[i], address_port(&servers[i]));
    free(servers);
}

/* Without a port, most programs use that of the scheme, but curl uses 1080 for HTTP too. */
void reach_parse_proxy(const char *url, struct text *servers)
{
    const char *separator = strstr(url, "://");
    const char *host = separator ? separator + strlen("://") : url;
    const char *end = strchrnul(host, '/');
    const char *at = memrchr(host, '@', (size_t)(end - host));
    if (at)
        host = at + 1;
    if (end > host && end[-1] == ':')
        end--;
    int length = (int)(end - host);
    if (memchr(host, ':', (size_t)length) && end[-1] != ']')
        text_append(servers, "%.*s\n", length, host);
    else if (strncasecmp(url, "https://", strlen("https://")) == 0)
        text_append(servers, "%.*s:%d\n", length, host, HTTPS_PORT);
    else if (separator && strncasecmp(url, "socks", strlen("socks")) == 0)
        text_append(servers, "%.*s:%d\n", length, host, SOCKS_PORT);
    else
        text_append(servers, "%.*s:%d\n%.*s:%d\n", length, host, HTTP_PORT, length, host,
                    SOCKS_PORT);
}

/* A proxy that cannot be resolved is of no use to the cluster either. */
static void allow_proxies(void)
{
    static const char *const names[] = {
        "http_proxy=",       "https_proxy=",           "all_proxy=", "ftp_proxy=", "pip_proxy=",
        "npm_config_proxy=", "npm_config_https_proxy="};
    for (char **variable = environ; *variable; variable++) {
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
            size_t length = strlen(names[i]);
            struct text servers = {0};
            if (strncasecmp(*variable, names[i], length) != 0 || !(*variable)[length])
                continue;
            reach_parse_proxy(*variable + length, &servers);
            for (char *rest = servers.data; rest && *rest;)
                allow_server(strsep(&rest, "\n"), NULL);
            text_free(&servers);
        }
    }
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
    allow_name_servers();
    allow_proxies();
    return code;
}

bool reach_is_closed(void)
{
    return reach.is_closed;
}

const struct address *reach_allowed_at(size_t index)
{
    return index < reach.address_count ? &reach.addresses[index] : NULL;
}

bool reach_only_warns(void)
{
    return ci_is_set();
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

static bool allows_address(const struct address *server, bool is_on_this_machine)
{
    for (size_t i = 0; i < reach.address_count; i++)
        if (address_equals(server, &reach.addresses[i]))
            return true;
    uint16_t port = address_port(server);
    return !is_on_this_machine && (port == HTTP_PORT || port == HTTPS_PORT);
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

bool reach_admit(const struct address *server, bool is_udp, bool is_on_this_machine)
{
    const struct address address = normalize(server);
    char name[ADDRESS_TEXT_MAX];
    size_t index = 0;
    if (!reach.is_closed || allows_address(&address, is_on_this_machine))
        return true;
    address_format(&address, name);
    pthread_mutex_lock(&lock);
    while (index < reach.server_count && strcmp(reach.servers[index].name, name) != 0)
        index++;
    if (index == reach.server_count && !is_full())
        ARRAY_APPEND(reach.servers, reach.server_count,
                     (struct outside_server){
                         .name = memory_copy_text(name), .address = address, .is_udp = is_udp});
    if (index < reach.server_count)
        count_attempt(&reach.servers[index]);
    pthread_mutex_unlock(&lock);
    return reach_only_warns();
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
            bool is_allowed = reach_allows_socket(server->name);
            reach.socket_uses += is_allowed || reach_only_warns();
            if (!is_allowed)
                count_attempt(server);
        }
        if (server->is_wanted && !reach_only_warns())
            server->is_wanted = lstat(server->name, &status) == 0 && S_ISLNK(status.st_mode);
    }
}

uint64_t reach_count_socket_uses(void)
{
    pthread_mutex_lock(&lock);
    poll_sockets();
    uint64_t count = reach.socket_uses;
    pthread_mutex_unlock(&lock);
    return count;
}

void reach_note_own_port(uint16_t port)
{
    if (reach_only_warns()) /* Those attempts have reached the host's server. */
        return;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < reach.server_count; i++) {
        struct outside_server *server = &reach.servers[i];
        server->attempts = 0;
        if (!server->link && address_is_loopback(&server->address))
            server->is_wanted &= address_port(&server->address) != port;
    }
    pthread_mutex_unlock(&lock);
}

/* ---- the reports ----------------------------------------------------------------------------- */

/* Datagrams are mostly metrics or logs, for which nobody waits. */
static bool is_awaited(const struct outside_server *server)
{
    if (!server->is_wanted || server->is_udp)
        return false;
    return server->attempts >= RETRIES_MIN &&
           server->latest_ns - server->first_ns >= RETRY_LIMIT_S * NS_PER_S;
}

int reach_check_start(struct error *error)
{
    bool waits = false;
    if (!reach.is_closed || reach_only_warns())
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

static int compare_latest_first(const void *a, const void *b)
{
    const struct outside_server *one = a, *other = b;
    return (one->latest_ns < other->latest_ns) - (one->latest_ns > other->latest_ns);
}

/* Appends the options that would allow the latest of them, and returns their whole number. */
static size_t list_refused(struct text *options)
{
    size_t count = 0;
    if (reach_only_warns())
        return 0;
    pthread_mutex_lock(&lock);
    poll_sockets();
    if (reach.server_count)
        qsort(reach.servers, reach.server_count, sizeof(*reach.servers), compare_latest_first);
    for (size_t i = 0; i < reach.server_count; i++)
        if (reach.servers[i].is_wanted && count++ < NAMED_MAX)
            text_append(options, " --allow %s", reach.servers[i].name);
    pthread_mutex_unlock(&lock);
    return count;
}

bool reach_has_refused(void)
{
    struct text options = {0};
    size_t count = list_refused(&options);
    text_free(&options);
    return count > 0;
}

bool reach_has_passed(void)
{
    bool has_passed = false;
    if (!reach_only_warns())
        return false;
    pthread_mutex_lock(&lock);
    poll_sockets();
    for (size_t i = 0; i < reach.server_count; i++)
        has_passed |= reach.servers[i].is_wanted;
    pthread_mutex_unlock(&lock);
    return has_passed;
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
    struct text options = {0};
    pthread_mutex_lock(&lock);
    reach.has_started = true;
    reach.is_client_wrong = code == -EDESTADDRREQ;
    pthread_mutex_unlock(&lock);
    if (code == 0 || code == -ECANCELED || reach.is_client_wrong || list_refused(&options) == 0)
        return code;
    const struct error cause = *error;
    error_fill(error, code, cause.place,
               "the cluster wanted a server that Sever did not start: if its data may change, give "
               "sever try%s, or --allow-real-data to open everything",
               text_get(&options));
    error_append_details(error, "; without that server, %s", cause.message);
    mark_truncation(error);
    text_free(&options);
    return code;
}

static int compare_names(const void *a, const void *b)
{
    const struct outside_server *one = a, *other = b;
    return strcmp(one->name, other->name);
}

/* The order is fixed, so that a try can merge the warnings of its runs. */
void reach_append_warnings(struct text *warnings)
{
    struct text names = {0};
    pthread_mutex_lock(&lock);
    poll_sockets();
    if (reach.server_count)
        qsort(reach.servers, reach.server_count, sizeof(*reach.servers), compare_names);
    for (size_t i = 0; i < reach.server_count; i++)
        if (reach.servers[i].is_wanted)
            text_append(&names, "%s%s", names.length ? ", " : "", reach.servers[i].name);
    if (is_full())
        text_append(&names, " and perhaps others");
    pthread_mutex_unlock(&lock);
    if (names.length && reach_only_warns())
        text_append(warnings,
                    "because CI is set, the cluster could reach %s, which Sever did not start, and "
                    "may have changed data there; elsewhere that needs --allow, or an entry in the "
                    "cluster's key 'allow'\n",
                    names.data);
    else if (names.length && reach.is_client_wrong)
        text_append(warnings, "the cluster was kept from reaching %s, which Sever did not start\n",
                    names.data);
    else if (names.length)
        text_append(warnings,
                    "the cluster was kept from reaching %s, which Sever did not start; to permit "
                    "that, use --allow, --allow-real-data, or the cluster's key 'allow'\n",
                    names.data);
    text_free(&names);
}
