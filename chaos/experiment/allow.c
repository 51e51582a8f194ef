#include "chaos/experiment/allow.h"

#include <errno.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/array.h"

enum { ENTRY_BYTES_MAX = 1024 };

int experiment_check_allowed(const char *server, struct error *error)
{
    struct address address;
    char host[ADDRESS_NAME_MAX];
    uint16_t port = 0;
    if (*server == '/' && !strchr(server, '\n'))
        return 0;
    if (*server == '@')
        return error_set(error, -EINVAL,
                         "a cluster has its own network, so it cannot reach an abstract socket of "
                         "the host: let that server listen on a path or a port");
    if (address_parse_named(server, &address, host, sizeof(host), &port, NULL) == 0 && port)
        return 0;
    return error_set(error, -EINVAL,
                     "'%.100s' does not name a server: write HOST:PORT, such as localhost:5432, or "
                     "the absolute path of a Unix socket",
                     server);
}

int experiment_read_allow(const struct reader *reader, const struct document_node *list)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    bool allows_all = list->kind == DOCUMENT_SCALAR && strcmp(list->text, ALLOW_ALL) == 0;
    int code = allows_all ? 0 : reader_check_list(reader, list, "allow", 0, ALLOW_SERVERS_MAX);
    if (code < 0)
        return code;
    if (!cluster_type_of(cluster->network)->creates_namespaces)
        return reader_refuse(reader, list, "'allow' needs 'network: localhost' or 'network: lab'");
    cluster->is_open = allows_all;
    cluster->is_closed = !allows_all;
    for (size_t i = 0; i < list->count; i++) {
        struct error cause = {0};
        const char *server = "";
        code = reader_line(reader, list->items[i], "a server", ENTRY_BYTES_MAX, &server);
        if (code < 0)
            return code;
        if (experiment_check_allowed(server, &cause) < 0)
            return reader_refuse_as(reader, list->items[i], &cause);
        if (*server != '/' && !cluster->localhost)
            return reader_refuse(reader, list->items[i],
                                 "%.100s cannot be allowed, because a lab has no route to the "
                                 "outside: make that server a node of the cluster",
                                 server);
        ARRAY_APPEND(cluster->allowed.items, cluster->allowed.count, memory_copy_text(server));
    }
    return 0;
}
