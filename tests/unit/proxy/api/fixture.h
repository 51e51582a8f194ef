/* Gives each test its own API server, and keeps the last response in `text`. */
#ifndef SEVER_TESTS_API_FIXTURE_H
#define SEVER_TESTS_API_FIXTURE_H

#include "tests/unit/proxy/api/mock_server.h"

extern struct fixture *fixture;
extern struct text text;

int fixture_set_up(void **state);
int fixture_tear_down(void **state);

/* Returns the client's result, and leaves the response in `text`. */
int call_api(const char *method, const char *path, const char *body);

#define assert_has(part)                                                                           \
    do {                                                                                           \
        if (!strstr(text_get(&text), part))                                                        \
            fail_msg("no %s in %s", part, text_get(&text));                                        \
    } while (0)

/* Sends a request with these header lines. Returns the status, and leaves the response in
 * `text`. */
int raw(const char *first_line, const char *headers, const char *body);

/* Opens a connection, and sends a request without the last byte of its body. */
int send_partial(const char *line, const char *headers, size_t length);

#endif
