/* Starts, queries and stops a severd in which one call fails (preload/failing.h). A crash, a hang,
 * an error without a reason or a leaked descriptor fails the test. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_TORTURE_H
#define SEVER_TESTS_INTEGRATION_SEVERD_TORTURE_H

#include "tests/integration/lib/severd.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "tests/integration/severd/preload/failing.h"
#include "tests/lib/child.h"

#define TORTURE_TIMEOUT_NS (20 * NS_PER_S)

static const char *const torture_names[] = {
#define TORTURE_NAME(name, code) #name,
    FAILING_CALLS(TORTURE_NAME)
#undef TORTURE_NAME
};

struct torture {
    struct child child;
    bool running;
    char directory[64], url[96];
    struct wire_client *client;
    struct failing_page *page;
    struct text printed; /* what severd wrote */
    unsigned refused;    /* requests that failed */
    unsigned broken;     /* connections that were refused or reset, datagrams that were lost */
};

/* This is the test's teardown. */
int torture_end(void **state);

bool torture_has_failed(const struct torture *torture);

/* Makes call number `at` of the function fail. If `at` is 0, nothing fails. */
void torture_prepare(struct torture *torture, enum failing_call call, uint64_t at);

/* Counts severd's descriptors, except its bounded cache of socket filters and pipes. It can also
 * print them. */
size_t torture_list_descriptors(const struct torture *torture, bool print);

/* Removes the run's files, including those that an aborted severd has left. */
void torture_clean(struct torture *torture);

/* Returns false if the injected failure kept severd from starting. */
bool torture_start(struct torture *torture);

/* If severd has exited, this also checks that it had a valid reason. */
bool torture_is_running(struct torture *torture);

/* Sends a request and frees `body`. The caller owns the response, which is NULL if it is empty or
 * an error. Retries once if the failure broke the connection. */
json_t *torture_request(struct torture *torture, const char *method, const char *path,
                        json_t *body);

void torture_send(struct torture *torture, const char *method, const char *path, json_t *body);

/* Waits until severd has at most `wanted` descriptors. The ruleset must be empty. */
void torture_check_descriptors(struct torture *torture, size_t wanted);

/* Stops severd with SIGTERM. */
void torture_stop(struct torture *torture);

#endif
