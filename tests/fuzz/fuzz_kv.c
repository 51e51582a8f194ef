/* Fuzzes the reader of string histories. An error must have a location and a message. A valid
 * history is passed to the checker. */
#include "chaos/check/kv/kv.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/histories.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct kv_history history;
    struct kv_registers registers;
    struct check_linearizable result;
    struct error error = {0};
    struct text text = {0};
    int code = kv_parse((const char *)bytes, size, "f", &history, &error);
    if (code < 0) {
        require_reason(code, &error);
        require(error.place[0] == 'f' && !history.operations);
        return 0;
    }
    check_kv(&history,
             &(struct check_linearizable_limits){.memory_bytes = 64 << 20, .steps = 10000},
             &registers, &result);
    if (result.verdict == CHECK_FAIL)
        kv_explain(&history, &registers, &result, &text);
    require((result.verdict == CHECK_FAIL) == (text.length > 0));
    require((result.verdict == CHECK_PASS) == (result.reason[0] == '\0'));
    text_free(&text);
    check_linearizable_free(&result);
    kv_registers_free(&registers);
    kv_history_free(&history);
    return 0;
}
