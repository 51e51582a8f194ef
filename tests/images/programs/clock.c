/* Resolves the host names in its arguments, and then tells each client of port 7000 the time in
 * seconds. The stand-in for Alpine's images links it with musl. */
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        struct addrinfo *found;
        if (getaddrinfo(argv[i], NULL, NULL, &found) != 0) {
            fprintf(stderr, "cannot resolve %s\n", argv[i]);
            return 1;
        }
        freeaddrinfo(found);
    }
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int server = socket(AF_INET, SOCK_STREAM, 0), enabled = 1, client;
    if (server < 0 || setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof(enabled)) < 0 ||
        bind(server, (struct sockaddr *)&address, sizeof(address)) < 0 || listen(server, 16) < 0) {
        perror("cannot listen");
        return 1;
    }
    while ((client = accept(server, NULL, NULL)) >= 0) {
        struct timespec now;
        timespec_get(&now, TIME_UTC);
        dprintf(client, "%lld\n", (long long)now.tv_sec);
        close(client);
    }
    perror("cannot accept");
    return 1;
}
