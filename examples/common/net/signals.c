/* Installs the signal handlers of a server. */
#include "examples/common/net/signals.h"

static volatile sig_atomic_t *stop_flag;
static struct loop *stopped_loop;

static void stop(int number)
{
    (void)number;
    *stop_flag = *stop_flag ? 2 : 1;
    loop_wake(stopped_loop);
}

void signals_catch(volatile sig_atomic_t *flag, struct loop *loop)
{
    struct sigaction ending = {.sa_handler = stop};
    struct sigaction ignored = {.sa_handler = SIG_IGN};
    sigfillset(&ending.sa_mask);
    stop_flag = flag;
    stopped_loop = loop;
    sigaction(SIGTERM, &ending, NULL);
    sigaction(SIGINT, &ending, NULL);
    sigaction(SIGPIPE, &ignored, NULL);
    sigaction(SIGXFSZ, &ignored, NULL); /* The write then fails, and the server reports that. */
}
