/* This is separate from address.c, which needs no kernel and is also built for WebAssembly. */
#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "proxy/base/address.h"

const char *address_everywhere(void)
{
    static const char ipv4[] = "0.0.0.0", both[] = "[::]";
    struct sockaddr_in6 any = {.sin6_family = AF_INET6};
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno == EAFNOSUPPORT ? ipv4 : both;
    int result = bind(fd, (const struct sockaddr *)&any, sizeof(any)) ? errno : 0;
    close(fd);
    return result == EADDRNOTAVAIL ? ipv4 : both;
}
