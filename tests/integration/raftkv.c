#include "tests/integration/raftkv.h"

int raftkv_dial(const char *host, int patience_s)
{
    struct address address;
    struct timeval patience = {.tv_sec = patience_s};
    char text[48];
    snprintf(text, sizeof(text), "%s:6379", host);
    assert_int_equal(address_parse(text, &address, NULL), 0);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    if (connect(fd, (const struct sockaddr *)&address.storage, address.length) == 0)
        return fd;
    close(fd);
    return -1;
}
