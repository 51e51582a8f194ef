/* Parses the input as a stream of RESP commands. Data commands are also encoded and applied, which
 * covers the state machine's decoder. */
#include <stdint.h>
#include <stdlib.h>

#include "examples/common/resp.h"
#include "examples/raftkv/node/sessions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct resp_command command;
    struct kv *kv = kv_create();
    struct bytes reply = {0};
    /* The raw bytes also serve as the session table of a snapshot, and as a logged command. */
    struct sessions sessions = {0};
    if (!sessions_decode(&sessions, data, size) && sessions.count)
        abort();
    sessions_clear(&sessions);
    static const uint8_t opening[17] = {SESSIONS_OPEN};
    sessions_apply(&sessions, kv, 0, 1, (struct resp_argument){opening, sizeof(opening)}, &reply);
    sessions_apply(&sessions, kv, 0, 2, (struct resp_argument){data, size}, &reply);
    for (size_t at = 0; at < size;) {
        size_t used = 0;
        const char *problem = NULL;
        int code = resp_parse(data + at, size - at, &command, &used, &problem);
        if (code <= 0) {
            if (code < 0 && !problem)
                abort();
            break;
        }
        if (used == 0 || used > size - at)
            abort();
        at += used;
        if (command.count < 2)
            continue;
        struct bytes encoded = {0};
        size_t operation = command.arguments[0].length % (KV_OPERATION_END + 1);
        if (command.count % 2)
            sessions_encode_command(&encoded, SESSIONS_ONCE, 1, command.arguments[1].length);
        kv_encode(&encoded, (enum kv_operation)operation, &command.arguments[1], command.count - 1);
        sessions_apply(&sessions, kv, 0, 3 + at,
                       (struct resp_argument){bytes_get(&encoded), bytes_length(&encoded)}, &reply);
        bytes_free(&encoded);
        bytes_consume(&reply, bytes_length(&reply));
    }
    bytes_free(&reply);
    sessions_clear(&sessions);
    kv_destroy(kv);
    return 0;
}
