/* This is the program of the test pods. From its first instruction on, it sends a datagram to each
 * ADDRESS:PORT of its arguments every 2 ms, so that a test can count what leaks through a cut.
 *
 * It listens on port 7001, where it accepts TCP connections for kubelet's probes. It answers the
 * datagram "?" with its start time and its counts of rounds, other datagrams and connections. */
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <sys/socket.h>

#include "proxy/base/monotonic.h"

enum { PORT = 7001, INTERVAL_MS = 2 };

static int listen_on(int type)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0), on = 1;
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
        bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
        (type == SOCK_STREAM && listen(fd, SOMAXCONN) < 0)) {
        perror("chatter: cannot listen");
        exit(1);
    }
    return fd;
}

static void send_to(int fd, const char *target)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    char host[INET_ADDRSTRLEN];
    size_t length = strcspn(target, ":");
    snprintf(host, sizeof(host), "%.*s", (int)length, target);
    if (!target[length] || inet_pton(AF_INET, host, &address.sin_addr) != 1) {
        fprintf(stderr, "chatter: expected ADDRESS:PORT, but got '%s'\n", target);
        exit(2);
    }
    address.sin_port = htons((uint16_t)strtoul(target + length + 1, NULL, 10));
    sendto(fd, target, strlen(target), 0, (struct sockaddr *)&address, sizeof(address));
}

int main(int argc, char **argv)
{
    struct pollfd fds[] = {{.fd = listen_on(SOCK_DGRAM), .events = POLLIN},
                           {.fd = listen_on(SOCK_STREAM), .events = POLLIN}};
    unsigned long rounds = 0, datagrams = 0, connections = 0;
    unsigned long long started = monotonic_now_ns();
    for (;; rounds++) {
        for (int i = 1; i < argc; i++)
            send_to(fds[0].fd, argv[i]);
        poll(fds, 2, argc > 1 ? INTERVAL_MS : -1);
        for (int fd; (fd = accept(fds[1].fd, NULL, NULL)) >= 0; connections++)
            close(fd);
        struct sockaddr_in peer;
        socklen_t size = sizeof(peer);
        char text[128];
        while (recvfrom(fds[0].fd, text, sizeof(text), 0, (struct sockaddr *)&peer, &size) > 0) {
            if (text[0] != '?') {
                datagrams++;
                continue;
            }
            snprintf(text, sizeof(text), "%llu %lu %lu %lu", started, rounds, datagrams,
                     connections);
            sendto(fds[0].fd, text, strlen(text), 0, (struct sockaddr *)&peer, size);
        }
    }
}
