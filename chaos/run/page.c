#include "chaos/run/page.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "chaos/cluster/process_report.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/wait.h"

void run_page_announce(const struct real_cluster *cluster, unsigned port, int abort_fd)
{
    terminal_print_line(stderr, "Watch the run in a browser:");
    fprintf(stderr, "  http://127.0.0.1:%u/#token=%s\n", port, cluster_token(cluster));
    if (!isatty(STDERR_FILENO) || tcgetpgrp(STDIN_FILENO) != getpgrp())
        return;
    fputs("Press Enter to start the run.\n", stderr);
    char byte = 0;
    while (byte != '\n' && wait_ready(STDIN_FILENO, POLLIN, abort_fd, UINT64_MAX) == 0 &&
           read(STDIN_FILENO, &byte, 1) == 1)
        ;
}

void run_page_update(struct run_page *page, struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        struct run_page_node now = {.state = cluster_node_state(cluster, i)};
        struct run_page_node *last = &page->reported[i];
        if (now.state == CLUSTER_DOWN) {
            atomic_store(&page->leads[i], false);
        } else {
            now.pid = cluster_node_pid(cluster, i);
            now.leads = atomic_load(&page->leads[i]);
        }
        if (now.state != last->state || now.pid != last->pid || now.leads != last->leads)
            (void)cluster_report_process(cluster, i, now.leads, "", NULL);
        *last = now;
    }
}
