/* severctl, sever and tests use this blocking control API client, with one handle per thread. */
#ifndef SEVER_WIRE_CLIENT_H
#define SEVER_WIRE_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"

#define WIRE_DEFAULT_URL "http://127.0.0.1:8474"

enum { WIRE_PATH_MAX = 512 }; /* enough for a path with two names and a query */

struct wire_client;

/* Creates a client for "http://host:port", "http://ANY:TOKEN@host:port" or "unix:/path/to.sock".
 * `by` is sent as X-Sever-By, and must be 1 to 63 bytes of text. If the URL has no token, it is
 * read from the environment now (wire/token.h). The environment's proxy settings are ignored.
 * Returns -EINVAL for invalid arguments. */
[[nodiscard]]
int wire_client_create(const char *url, const char *by, struct wire_client **client,
                       struct error *error);
/* Creates another client with the same URL and token. Returns 0 or -ENOMEM. */
[[nodiscard]]
int wire_client_create_second(const struct wire_client *client, struct wire_client **second,
                              struct error *error);
void wire_client_destroy(struct wire_client *client);          /* Accepts NULL. */
const char *wire_client_url(const struct wire_client *client); /* The token is omitted. */

/* Sends one request. `path` starts with "/v1", and `body` is borrowed or NULL. *response gets a new
 * reference, or NULL for an empty response (204); pass NULL to discard it. The exchange times out
 * after 10 s by default. Returns 0 on 2xx. An API error keeps its message and location, with
 * -EINVAL for 400, -ENOKEY for 401, -ENOENT for 404, -EEXIST for 409, -ESTALE for 412 and otherwise
 * -EIO. A transport error is -ECONNREFUSED (severd is not running), -ETIMEDOUT or -EPROTO. */
[[nodiscard]]
int wire_client_request(struct wire_client *client, const char *method, const char *path,
                        json_t *body, json_t **response, struct error *error);

/* Works like wire_client_request, and adds the header If-Match with `version`. */
[[nodiscard]]
int wire_client_request_matching(struct wire_client *client, const char *method, const char *path,
                                 uint64_t version, json_t *body, json_t **response,
                                 struct error *error);

/* Sets the timeout for the whole exchange of later requests. 0 restores the default of 10 s. */
void wire_client_set_timeout(struct wire_client *client, uint64_t timeout_ns);

/* Later requests call this about once a second while they wait for a response. Returning false
 * cancels the request with -ECANCELED. With NULL, requests keep waiting. */
typedef bool (*wire_wait_fn)(void *context);
void wire_client_set_wait(struct wire_client *client, wire_wait_fn fn, void *context);

/* Appends a percent-encoded segment to a path, with a slash if necessary. A buffer of WIRE_PATH_MAX
 * bytes is large enough. On overflow the buffer becomes "", which every request rejects. */
void wire_path_append(char *buffer, size_t size, const char *segment);
/* Appends "?key=value" or "&key=value", with the same encoding and overflow behaviour. */
void wire_path_append_query(char *buffer, size_t size, const char *key, const char *value);

/* Blocks and reads GET /v1/events. The callback gets each event's type and its parsed data, which
 * is borrowed. It also gets NULL for both about every 200 ms, so that it can end the wait.
 *
 * Returns 0 when the callback returns false, -ECONNRESET when the connection ends, -ETIMEDOUT after
 * 30 s without even a heartbeat, and other errors as wire_client_request does. */
typedef bool (*wire_event_fn)(void *context, const char *event, json_t *data);
[[nodiscard]]
int wire_client_events(struct wire_client *client, wire_event_fn fn, void *context,
                       struct error *error);

/* Blocks and reads the response to GET path in pieces. Returns 0 when the callback returns false or
 * the response ends, -ECONNRESET if it breaks off, -ETIMEDOUT after silence_ns (unless 0) without
 * data, and other errors as wire_client_request does. The callback also gets NULL bytes about every
 * 200 ms, so that it can end the wait. */
typedef bool (*wire_bytes_fn)(void *context, const char *bytes, size_t length);
[[nodiscard]]
int wire_client_stream(struct wire_client *client, const char *path, uint64_t silence_ns,
                       wire_bytes_fn fn, void *context, struct error *error);

#endif
