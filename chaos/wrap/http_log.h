/* Finds the GET requests that a test may repeat, in the packets of clients. It does no I/O.
 *
 * Theory of operation. A response begins at the sequence number that its request has acknowledged.
 * That pairs the two on a keep-alive connection too, without following the stream. The head of a
 * request must be in one packet, because an unseen part could have credentials. Only the path and
 * the headers Host and Accept are kept. A request that is left out is only counted.
 *
 * The latest small writes are kept too, for http_commands.h. They never reach a file. */
#ifndef SEVER_CHAOS_WRAP_HTTP_LOG_H
#define SEVER_CHAOS_WRAP_HTTP_LOG_H

#include "chaos/cluster/http_request.h"

enum { HTTP_LOG_MAX = 256, HTTP_LOG_PENDING_MAX = 128, HTTP_LOG_PACKET_MAX = 4096 };
enum { HTTP_LOG_WRITES_MAX = 64, HTTP_LOG_BODY_MAX = 512 };

enum http_omission {
    HTTP_NOT_OMITTED,
    HTTP_HAS_CREDENTIALS,
    HTTP_IS_COMMAND, /* Its path has a word such as "shutdown". */
    HTTP_IS_ASSET,
    HTTP_IS_NOT_PLAIN, /* It has a body, asks for an upgrade or a stream, or is too long. */
    HTTP_EXCEEDS_LIMIT,
    HTTP_OMISSIONS
};

struct http_get {
    struct address server;
    char path[HTTP_PATH_MAX];
    struct http_headers headers;
    uint64_t successes, failures;
    uint64_t latest_ns;  /* when it last succeeded */
    uint64_t fastest_ns; /* the shortest time until a successful response */
    bool follows_write;  /* Its first success came after a write. */
};

struct http_write { /* This is a POST or a PUT without credentials in its head. */
    char method[sizeof("POST")], path[HTTP_PATH_MAX], type[HTTP_VALUE_MAX];
    char body[HTTP_LOG_BODY_MAX];
    size_t body_length; /* as the head states it */
    struct address client;
    uint32_t sequence;  /* that of the response */
    bool has_succeeded; /* Its body is then complete. */
};

struct http_log {                       /* It begins zeroed. */
    struct http_get gets[HTTP_LOG_MAX]; /* Each has succeeded, and has its own server and path. */
    size_t count;
    uint64_t omitted[HTTP_OMISSIONS];
    bool has_write; /* The user has sent a POST, PUT, PATCH or DELETE, or a GET with a command. */
    struct http_pending {
        struct http_get get;
        struct address client;
        uint32_t sequence; /* that of the response */
        uint64_t sent_ns;
        enum http_omission omission;
    } pending[HTTP_LOG_PENDING_MAX];
    size_t next_pending;
    struct http_write writes[HTTP_LOG_WRITES_MAX];
    size_t next_write;
};

struct http_packet {
    const uint8_t *bytes; /* They begin with the header of IPv4 or IPv6. */
    size_t length;
    uint64_t at_ns;
    bool is_outgoing;
    bool may_be_from_server; /* A request then counts only if a tool such as curl has sent it. */
};

/* Returns whether a decoded parameter or a member of JSON may be a credential. */
bool http_field_is_secret(const char *name, const char *value);
void http_log_note(struct http_log *log, const struct http_packet *packet);

#endif
