/* memory_must and the Raft core abort right after the failed allocation, so errno distinguishes
 * this abort from others. The signal is raised synchronously and outside the allocator, so its
 * handler may call any function. */
#include "chaos/run/out_of_memory.h"

#include <errno.h>
#include <jansson.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/report/report.h"
#include "proxy/base/memory.h"

enum { RESERVE_BYTES = 4 << 20 };

static int (*reporter)(void *context);
static void *reporter_context, *reserve = MAP_FAILED;

static void release_reserve(void)
{
    if (reserve != MAP_FAILED)
        munmap(reserve, RESERVE_BYTES);
    reserve = MAP_FAILED;
}

static void on_abort(int number)
{
    static pthread_mutex_t first_thread = PTHREAD_MUTEX_INITIALIZER;
    static _Thread_local bool is_reporting;
    (void)number;
    if (errno != ENOMEM)
        return;
    if (!reporter || is_reporting)
        _exit(reporter ? VERDICT_CANNOT_RUN : OUT_OF_MEMORY_STATUS);
    is_reporting = true;
    pthread_mutex_lock(&first_thread);
    release_reserve();
    _exit(reporter(reporter_context));
}

void out_of_memory_catch(int (*report)(void *context), void *context)
{
    release_reserve();
    if (report)
        reserve =
            mmap(NULL, RESERVE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    reporter = report;
    reporter_context = context;
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = on_abort}, NULL);
    /* Otherwise Jansson omits values, or reports a syntax error. */
    json_set_alloc_funcs(memory_allocate, free);
}

void out_of_memory_release(void)
{
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    release_reserve();
}
