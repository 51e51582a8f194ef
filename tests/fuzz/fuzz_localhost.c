/* The input is a Procfile, a file .env, a DNS response, and a frame from the loopback device. */
#include "tests/fuzz/fuzz.h"

#include "chaos/localhost/dns_answers.h"
#include "chaos/localhost/procfile.h"
#include "proxy/packet/loopback.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    for (enum procfile_kind kind = PROCFILE_COMMANDS; kind <= PROCFILE_VARIABLES; kind++) {
        struct procfile file;
        struct error error = {0};
        int code = procfile_parse((const char *)bytes, size, "Procfile", kind, &file, &error);
        if (code < 0 ? !error.place[0] : kind == PROCFILE_COMMANDS && !file.count)
            __builtin_trap();
        procfile_free(&file);
    }
    loopback_read_flow(bytes, (uint32_t)size, &(struct loopback_flow){0});
    dns_answers_parse(bytes, size, &(struct dns_answers){0});
    return 0;
}
