#include "chaos/wrap/http_log.h"

#include <ctype.h>
#include <curl/curl.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/recorded.h"
#include "proxy/base/memory.h"
#include "proxy/base/secret.h"

#define DIGITS "0123456789"
#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS
#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
enum { TOKEN_BYTES_MIN = 20, PAGE_DIGITS_MAX = 3, NOT_MODIFIED = 304 };

struct segment {
    struct address source, destination;
    struct tcphdr tcp;
    char text[HTTP_LOG_PACKET_MAX];
};

static bool contains_any(const char *text, const char *const *words)
{
    while (*words && !strcasestr(text, *words))
        words++;
    return *words;
}

static bool equals_any(const char *text, size_t length, const char *const *words)
{
    while (*words && (strlen(*words) != length || strncasecmp(text, *words, length) != 0))
        words++;
    return *words;
}

/* A word ends at punctuation, and before the capital in a name such as "removeNode". */
static size_t measure_word(const char *text)
{
    size_t length = strspn(text, ALPHANUMERIC);
    for (size_t i = 1; i < length; i++)
        if (islower((unsigned char)text[i - 1]) && isupper((unsigned char)text[i]))
            return i;
    return length;
}

/* The key that a store is asked for is data, so its words do not count. */
static bool has_word(const char *text, const char *const *words)
{
    while (*text && !equals_any(text, measure_word(text), words)) {
        bool is_key = strncmp(text, "key=", strlen("key=")) == 0;
        text += is_key ? strcspn(text, "&;") : measure_word(text) ?: 1;
    }
    return *text;
}

/* ---- what must not be repeated --------------------------------------------------------------- */

static bool names_secret(const char *name)
{
    if (equals_any(name, strlen(name), WORDS("author", "keyword", "keywords", "keys")))
        return false;
    return equals_any(name, strlen(name), WORDS("sig", "sid", "code", "otp", "pin", "pw")) ||
           contains_any(name, WORDS("auth", "cookie", "token", "key", "secret", "pass", "pwd",
                                    "sess", "signature", "credential", "jwt", "csrf", "xsrf",
                                    "bearer", "ticket", "hmac"));
}

/* A long word of both letters and digits may be a token, whatever its name is. */
static bool has_token(const char *text)
{
    while (*text) {
        size_t length = strspn(text, ALPHANUMERIC);
        if (length >= TOKEN_BYTES_MIN && strcspn(text, DIGITS) < length)
            return true;
        text += length ?: 1;
    }
    return false;
}

static bool has_uuid(const char *text)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    for (; *text; text++) {
        size_t i = 0;
        while (form[i] && (form[i] == '-' ? text[i] == '-' : isxdigit((unsigned char)text[i])))
            i++;
        if (!form[i])
            return true;
    }
    return false;
}

/* Stores call their data's key `key`, and some APIs their secret. */
static bool is_data_key(const char *route, const char *value)
{
    bool is_store = has_word(route, WORDS("get", "read", "set", "put", "write", "kv", "kvs", "key",
                                          "keys", "value", "store", "cache", "db"));
    return is_store || strlen(value) < SECRET_BYTES_MIN ||
           (strchr(value, ':') && strlen(value) < TOKEN_BYTES_MIN);
}

static bool is_secret_parameter(const char *route, const char *name, const char *value)
{
    if (strcmp(name, "key") == 0)
        return !is_data_key(route, value);
    if (strcasecmp(name, "p") == 0) /* This is a password or a page number. */
        return strlen(value) > PAGE_DIGITS_MAX || value[strspn(value, DIGITS)];
    return names_secret(name);
}

/* In most routes, a UUID only identifies a record. */
static bool has_secret_uuid(const char *path)
{
    bool grants_access = contains_any(
        path, WORDS("hook", "token", "auth/", "secret", "session", "invite", "share", "verify"));
    return has_uuid(grants_access ? path : path + strcspn(path, "?;"));
}

static bool has_secret_parameter(char *path)
{
    const char *route = strsep(&path, "?;");
    while (path) {
        char *value = strsep(&path, "&;?,");
        const char *name = strsep(&value, "=:");
        if (!value)
            continue;
        bool has_login = strstr(value, "://") && strchr(value, '@');
        if (has_login || is_secret_parameter(route, name, value))
            return true;
    }
    return false;
}

static bool has_secret(const char *path)
{
    char *decoded = memory_must(curl_easy_unescape(NULL, path, 0, NULL));
    bool is_secret = has_token(decoded) || has_secret_uuid(decoded);
    char *masked = secret_copy_masked(decoded, strlen(decoded));
    is_secret |= strcmp(masked, decoded) != 0;
    free(masked);
    is_secret |= has_secret_parameter(decoded);
    curl_free(decoded);
    return is_secret;
}

bool http_field_is_secret(const char *name, const char *value)
{
    bool may_hold_login = strpbrk(value, "@=:") != NULL;
    return may_hold_login || is_secret_parameter("", name, value) || has_secret(value) ||
           has_uuid(value);
}

/* Small servers often take their administrative commands with GET. */
static bool is_command(const char *path)
{
    char *decoded = memory_must(curl_easy_unescape(NULL, path, 0, NULL));
    bool has_command =
        contains_any(decoded,
                     WORDS("step-down", "step_down", "stepdown", "shut-down", "shut_down")) ||
        has_word(decoded,
                 WORDS("shutdown", "quit", "exit", "stop", "halt", "terminate", "kill", "crash",
                       "restart", "reboot", "pause", "reset", "join", "leave", "promote", "demote",
                       "failover", "drain", "remove", "delete", "del", "drop", "destroy", "clear",
                       "purge", "wipe", "truncate", "flush", "flushall", "flushdb", "incr", "decr",
                       "increment", "decrement", "pop"));
    curl_free(decoded);
    return has_command;
}

static enum http_omission examine_path(const char *path)
{
    size_t length = strcspn(path, "?");
    const char *dot = memrchr(path, '.', length);
    if (has_secret(path))
        return HTTP_HAS_CREDENTIALS;
    if (dot && equals_any(dot, length - (size_t)(dot - path),
                          WORDS(".js", ".mjs", ".css", ".map", ".ico", ".png", ".jpg", ".jpeg",
                                ".gif", ".svg", ".webp", ".woff", ".woff2", ".ttf")))
        return HTTP_IS_ASSET;
    return is_command(path) ? HTTP_IS_COMMAND : HTTP_NOT_OMITTED;
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Braces would become placeholders in the test. */
static bool is_literal(char byte)
{
    return byte >= ' ' && byte <= '~' && byte != '{' && byte != '}';
}

static bool copy_value(const char *value, char out[HTTP_VALUE_MAX])
{
    for (const char *at = value; *at; at++)
        if (!is_literal(*at))
            return false;
    return snprintf(out, HTTP_VALUE_MAX, "%s", value) < HTTP_VALUE_MAX;
}

static bool copy_path(const char *path, char out[HTTP_PATH_MAX])
{
    size_t length = 0;
    for (; *path && length < HTTP_PATH_MAX; path++)
        length += (size_t)snprintf(out + length, HTTP_PATH_MAX - length,
                                   is_literal(*path) ? "%c" : "%%%02X", (uint8_t)*path);
    return length < HTTP_PATH_MAX && out[0] == '/';
}

static enum http_omission read_header(char *line, struct http_get *get)
{
    const char *name = strsep(&line, ":");
    if (!line)
        return HTTP_IS_NOT_PLAIN;
    const char *value = line + strspn(line, " \t");
    bool is_plain = true;
    if (strcasecmp(name, "Host") == 0)
        is_plain = copy_value(value, get->headers.host) && !strchr(value, '@');
    else if (strcasecmp(name, "Accept") == 0)
        is_plain = copy_value(value, get->headers.accept) && !strstr(value, "event-stream");
    else if (strcasecmp(name, "Content-Length") == 0)
        is_plain = strcmp(value, "0") == 0;
    else if (strcasecmp(name, "Upgrade") == 0) /* Java offers HTTP/2 with every request. */
        is_plain = strcmp(value, "h2c") == 0;
    else if (strcasecmp(name, "Transfer-Encoding") == 0 || strcasestr(name, "WebSocket"))
        is_plain = false;
    else if (strcasecmp(name, "Sec-Fetch-Dest") == 0 &&
             !contains_any(value, WORDS("document", "empty")))
        return HTTP_IS_ASSET;
    else if (names_secret(name))
        return HTTP_HAS_CREDENTIALS;
    return is_plain ? HTTP_NOT_OMITTED : HTTP_IS_NOT_PLAIN;
}

/* Cuts the text after its head. Returns false if the head is incomplete. */
static bool cut_body(char *text)
{
    char *end = strstr(text, "\r\n\r\n");
    if (end)
        *end = '\0';
    return end;
}

static enum http_omission read_request(char *text, struct http_get *get)
{
    if (!cut_body(text))
        return HTTP_IS_NOT_PLAIN;
    char *line = strsep(&text, "\r\n") + strlen("GET ");
    if (!copy_path(strsep(&line, " "), get->path))
        return HTTP_IS_NOT_PLAIN;
    enum http_omission omission = examine_path(get->path);
    while (!omission && (line = strsep(&text, "\r\n")))
        if (*line)
            omission = read_header(line, get);
    return omission;
}

static struct http_pending *find_pending(struct http_log *log, const struct address *client,
                                         const struct address *server, uint32_t sequence)
{
    for (size_t i = 0; i < HTTP_LOG_PENDING_MAX; i++) {
        struct http_pending *pending = &log->pending[i];
        if (pending->sequence == sequence && address_equals(&pending->client, client) &&
            address_equals(&pending->get.server, server))
            return pending;
    }
    return NULL;
}

static void note_request(struct http_log *log, struct segment *segment, uint64_t at_ns)
{
    if (find_pending(log, &segment->source, &segment->destination, segment->tcp.ack_seq))
        return; /* The request is retransmitted or pipelined. */
    struct http_pending *pending = &log->pending[log->next_pending++ % HTTP_LOG_PENDING_MAX];
    *pending = (struct http_pending){
        .client = segment->source, .sequence = segment->tcp.ack_seq, .sent_ns = at_ns};
    pending->omission = read_request(segment->text, &pending->get);
    log->has_write |= pending->omission == HTTP_IS_COMMAND;
    if (pending->omission)
        pending->get = (struct http_get){0};
    pending->get.server = segment->destination;
}

/* ---- responses ------------------------------------------------------------------------------- */

static struct http_get *find_get(struct http_log *log, const struct http_get *wanted)
{
    for (size_t i = 0; i < log->count; i++)
        if (address_equals(&log->gets[i].server, &wanted->server) &&
            strcmp(log->gets[i].path, wanted->path) == 0)
            return &log->gets[i];
    return NULL;
}

/* A loop over many identifiers must leave room for the requests that follow it. */
static bool has_room(const struct http_log *log, const struct http_get *get)
{
    enum { SIMILAR_MAX = 16 };
    size_t similar = 0;
    for (size_t i = 0; i < log->count; i++)
        similar += address_equals(&log->gets[i].server, &get->server) &&
                   recorded_paths_are_similar(log->gets[i].path, get->path);
    return log->count < HTTP_LOG_MAX && similar < SIMILAR_MAX;
}

static void note_success(struct http_log *log, const struct http_pending *pending, uint64_t at_ns)
{
    struct http_get *get = find_get(log, &pending->get);
    if (pending->omission || (!get && !has_room(log, &pending->get))) {
        log->omitted[pending->omission ?: HTTP_EXCEEDS_LIMIT]++;
        return;
    }
    if (!get) {
        get = &log->gets[log->count++];
        *get = pending->get;
        get->follows_write = log->has_write;
    }
    if (!get->successes || at_ns - pending->sent_ns < get->fastest_ns)
        get->fastest_ns = at_ns - pending->sent_ns;
    get->successes++;
    get->latest_ns = at_ns;
}

static long read_status(const char *response)
{
    return strtol(response + strcspn(response, " "), NULL, 10);
}

/* Returns what follows any informational responses, such as 103 Early Hints. */
static char *skip_informational(char *text)
{
    char *end;
    while (read_status(text) / 100 == 1 && (end = strstr(text, "\r\n\r\n")))
        text = end + strlen("\r\n\r\n");
    return text;
}

static void note_response(struct http_log *log, struct segment *segment, uint64_t at_ns)
{
    struct http_pending *pending =
        find_pending(log, &segment->destination, &segment->source, segment->tcp.seq);
    if (!pending)
        return;
    char *response = skip_informational(segment->text);
    if (!*response) {
        pending->sequence = htonl(ntohl(pending->sequence) + (uint32_t)(response - segment->text));
        return;
    }
    long status = read_status(response);
    struct http_get *known = find_get(log, &pending->get);
    cut_body(response);
    if (strcasestr(response, "text/event-stream"))
        pending->omission = HTTP_IS_NOT_PLAIN;
    if (status / 100 == 2 || status == NOT_MODIFIED)
        note_success(log, pending, at_ns);
    else if (known)
        known->failures++;
    *pending = (struct http_pending){0};
}

/* ---- writes ---------------------------------------------------------------------------------- */

static bool read_write_header(char *line, struct http_write *write)
{
    const char *name = strsep(&line, ":");
    if (!line)
        return false;
    if (strcasecmp(name, "Content-Type") == 0)
        return copy_value(line + strspn(line, " \t"), write->type);
    if (strcasecmp(name, "Content-Length") == 0)
        write->body_length = strtoul(line, NULL, 10);
    return !names_secret(name) && strcasecmp(name, "Transfer-Encoding") != 0;
}

static void take_body(struct http_write *write, const char *body)
{
    if (write && strlen(body) == write->body_length && write->body_length < HTTP_LOG_BODY_MAX)
        memcpy(write->body, body, write->body_length + 1);
}

static void note_write(struct http_log *log, struct segment *segment)
{
    struct http_write write = {.client = segment->source, .sequence = segment->tcp.ack_seq};
    char *head = segment->text;
    log->has_write = true;
    if (!cut_body(head))
        return;
    const char *body = head + strlen(head) + strlen("\r\n\r\n");
    char *line = strsep(&head, "\r\n");
    const char *method = strsep(&line, " ");
    if (!equals_any(method, strlen(method), WORDS("POST", "PUT")) || !line ||
        !copy_path(strsep(&line, " "), write.path) || examine_path(write.path))
        return;
    while ((line = strsep(&head, "\r\n")))
        if (*line && !read_write_header(line, &write))
            return;
    snprintf(write.method, sizeof(write.method), "%s", method);
    take_body(&write, body);
    log->writes[log->next_write++ % HTTP_LOG_WRITES_MAX] = write;
}

static struct http_write *find_write(struct http_log *log, const struct address *client,
                                     uint32_t sequence)
{
    for (size_t i = 0; i < HTTP_LOG_WRITES_MAX; i++)
        if (log->writes[i].sequence == sequence && address_equals(&log->writes[i].client, client))
            return &log->writes[i];
    return NULL;
}

static void note_write_response(struct http_log *log, const struct segment *segment)
{
    struct http_write *write = find_write(log, &segment->destination, segment->tcp.seq);
    if (write && read_status(segment->text) / 100 == 2)
        write->has_succeeded = strlen(write->body) == write->body_length;
}

/* ---- packets --------------------------------------------------------------------------------- */

static bool read_segment(const uint8_t *bytes, size_t length, struct segment *segment)
{
    if (length < sizeof(struct ip6_hdr))
        return false;
    bool is_ipv6 = bytes[0] >> 4 == 6;
    size_t offset = is_ipv6 ? sizeof(struct ip6_hdr) : (size_t)(bytes[0] & 0xf) * 4;
    uint8_t protocol =
        bytes[is_ipv6 ? offsetof(struct ip6_hdr, ip6_nxt) : offsetof(struct iphdr, protocol)];
    if (protocol != IPPROTO_TCP || length < offset + sizeof(segment->tcp))
        return false;
    memcpy(&segment->tcp, bytes + offset, sizeof(segment->tcp));
    offset += (size_t)segment->tcp.doff * 4;
    if (offset >= length)
        return false;
    size_t size = is_ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);
    const uint8_t *hosts =
        bytes + (is_ipv6 ? offsetof(struct ip6_hdr, ip6_src) : offsetof(struct iphdr, saddr));
    segment->source = address_from_bytes(hosts, size, ntohs(segment->tcp.source));
    segment->destination = address_from_bytes(hosts + size, size, ntohs(segment->tcp.dest));
    size_t kept = length - offset < HTTP_LOG_PACKET_MAX ? length - offset : HTTP_LOG_PACKET_MAX - 1;
    memcpy(segment->text, bytes + offset, kept);
    segment->text[kept] = '\0';
    return true;
}

static bool is_from_user(const struct http_packet *packet, const char *text)
{
    return packet->is_outgoing && (!packet->may_be_from_server ||
                                   contains_any(text, WORDS("User-Agent: curl/", "User-Agent: Wget",
                                                            "User-Agent: HTTPie/")));
}

static bool is_write(const char *request)
{
    return equals_any(request, strcspn(request, " "), WORDS("POST", "PUT", "PATCH", "DELETE"));
}

void http_log_note(struct http_log *log, const struct http_packet *packet)
{
    struct segment segment;
    if (!read_segment(packet->bytes, packet->length, &segment))
        return;
    if (strncmp(segment.text, "HTTP/1.", strlen("HTTP/1.")) == 0) {
        note_write_response(log, &segment);
        note_response(log, &segment, packet->at_ns);
    } else if (segment.text[0] == '{') {
        take_body(find_write(log, &segment.source, segment.tcp.ack_seq), segment.text);
    } else if (is_from_user(packet, segment.text)) {
        if (strncmp(segment.text, "GET ", strlen("GET ")) == 0)
            note_request(log, &segment, packet->at_ns);
        else if (is_write(segment.text))
            note_write(log, &segment);
    }
}
