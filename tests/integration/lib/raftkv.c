#include "tests/integration/lib/raftkv.h"

int raftkv_dial(const char *host, int timeout_s)
{
    struct address address;
    struct timeval timeout = {.tv_sec = timeout_s};
    char text[48];
    snprintf(text, sizeof(text), "%s:6379", host);
    assert_int_equal(address_parse(text, &address, NULL), 0);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    if (connect(fd, (const struct sockaddr *)&address.storage, address.length) == 0)
        return fd;
    close(fd);
    return -1;
}
