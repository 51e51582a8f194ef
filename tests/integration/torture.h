/* A severd of which one call fails (preload/failing.h): how it is started, asked and ended, and
 * what is never to happen whatever fails: a crash, a hang, an answer without a reason, a descriptor
 * that stays open. */
#ifndef SEVER_TESTS_INTEGRATION_TORTURE_H
#define SEVER_TESTS_INTEGRATION_TORTURE_H

#include "tests/integration/severd.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "tests/integration/preload/failing.h"
#include "tests/lib/child.h"

#define TORTURE_PATIENCE_NS (20 * NS_PER_S)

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
    struct text said; /* what severd wrote */
    unsigned refused; /* requests that failed */
    unsigned broken;  /* connections that were refused or reset, datagrams that were lost */
};

/* After the test. */
int torture_end(void **state);

bool torture_has_failed(const struct torture *torture);

/* call, at: what is to fail; at 0: nothing. */
void torture_prepare(struct torture *torture, enum failing_call call, uint64_t at);

/* But for loaded socket filters and pipes, which severd keeps a bounded number of. say: on the
 * test's output.
 */
size_t torture_list_descriptors(const struct torture *torture, bool say);

/* What is left when severd was aborted, too. */
void torture_clean(struct torture *torture);

/* False: it did not start, for a good reason. */
bool torture_start(struct torture *torture);

/* Whether it still runs; what became of it is checked. */
bool torture_is_running(struct torture *torture);

/* One request; takes over body. The answer is the caller's, NULL when there is none or it was
 * refused. A connection that was broken by the failure is tried once more. */
json_t *torture_ask(struct torture *torture, const char *method, const char *path, json_t *body);

void torture_tell(struct torture *torture, const char *method, const char *path, json_t *body);

/* The ruleset is empty: it must come to have at most `wanted` descriptors. */
void torture_check_descriptors(struct torture *torture, size_t wanted);

/* With SIGTERM. */
void torture_stop(struct torture *torture);

#endif
