/* Runs the API on a loopback port in a separate thread, with an in-memory backend. */
#ifndef SEVER_TESTS_API_MOCK_SERVER_H
#define SEVER_TESTS_API_MOCK_SERVER_H

#include "tests/lib/test.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/api/api.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/io/socket.h"
#include "proxy/wire/client.h"

enum { FIXTURE_CAPTURES_MAX = 3 };

/* This fake capture produces the same block repeatedly. */
struct capture {
    bool open, over;
    char requested[512]; /* a description of the requested capture */
    const char *block;
    unsigned blocks; /* the number of unread blocks, or UINT_MAX for an endless stream */
    uint64_t read;   /* the number of reads that returned data */
};

struct fixture {
    struct ruleset ruleset;
    struct api *api;
    struct address address;
    char host[ADDRESS_TEXT_MAX]; /* "127.0.0.1:12345" */
    char url[ADDRESS_TEXT_MAX + 8];
    struct wire_client *client;
    pthread_t thread;
    _Atomic bool stop;
    _Atomic uint64_t skew_ns;    /* added to the server's clock */
    _Atomic uint64_t stopped_ns; /* Unless this is 0, the server's clock is frozen at this time. */
    _Atomic int fail_code;       /* The next change fails with this code. */
    const char *fail_place;      /* the location of that error, or NULL */
    struct wire_lab lab;
    int news_fd, adoption_fd;
    struct capture captures[FIXTURE_CAPTURES_MAX];
    int wake_fd;
    _Atomic bool has_news;     /* The lab will report that a node has exited. */
    _Atomic bool doctor_waits; /* An examination blocks until doctor_fd is written. */
    _Atomic unsigned examinations;
    int doctor_fd;
    _Atomic bool lab_slow; /* Changes of the lab stay pending while this is set. */
    _Atomic bool lab_changing;
    struct api_lab_change lab_change;
};

/* --- captures --- */

struct api_backend fixture_backend(struct fixture *fixture);
uint64_t fixture_now_ns(struct fixture *fixture);

/* Serves until `stop` is set. It notices a change of skew_ns within 20 ms. */
void *fixture_serve(void *context);

/* Starts no thread, so the test must call api_run itself. */
struct fixture *fixture_create(const char *listen);

struct fixture *fixture_start(const char *listen);
void fixture_free(struct fixture *fixture);
void fixture_stop(struct fixture *fixture);

/* --- requests through the client --- */

/* Sends a request, whose `body` is JSON text or NULL. Writes the response as compact JSON, or the
 * error as "place: message", to `text`. Returns the client's result. */
int fixture_request(struct fixture *fixture, const char *method, const char *path, const char *body,
                    struct text *text);

/* --- raw requests --- */

int fixture_connect(struct fixture *fixture);
void fixture_send(int fd, const char *bytes, size_t length);

/* Reads until the connection ends. */
void fixture_receive(int fd, struct text *text);

/* Sends a request that includes "Connection: close", reads the response and returns its status. */
int fixture_raw(struct fixture *fixture, const char *request, struct text *answer);

#endif
