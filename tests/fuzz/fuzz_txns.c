/* Fuzzes the reader and the checker of transaction histories. An error must have a location and a
 * message. A history must never satisfy one model while it violates a weaker one. */
#include <string.h>

#include "chaos/check/txn/txn.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/histories.h"

/* An input that begins with "cobra" holds Cobra's log files, separated by "====". */
static int parse(const char *text, size_t size, struct txn_history *history, struct error *error)
{
    if (size < 5 || memcmp(text, "cobra", 5) != 0)
        return txn_parse(text, size, "f", history, error);
    int code = 0;
    *history = (struct txn_history){0};
    for (size_t at = 5, session = 0; code == 0 && at < size; session++) {
        const char *end = memmem(text + at, size - at, "====", 4);
        size_t length = end ? (size_t)(end - text) - at : size - at;
        code = txn_parse_cobra(text + at, length, "f", (uint32_t)session, history, error);
        at += length + 4;
    }
    if (code < 0)
        txn_history_free(history);
    return code;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct txn_history history;
    struct txn_result result;
    struct error error = {0};
    struct text text = {0};
    int code = parse((const char *)bytes, size, &history, &error);
    if (code < 0) {
        require_reason(code, &error);
        require(error.place[0] == 'f' && !history.txns);
        return 0;
    }
    txn_check(&history, (enum txn_model)(size % TXN_MODEL_COUNT),
              &(struct txn_limits){.memory_bytes = 64 << 20, .steps = 10000}, &result);
    txn_explain(&history, &result, &text);
    require((result.verdict == CHECK_FAIL) == (text.length > 0));
    require((result.verdict == CHECK_UNKNOWN) == (result.reason[0] != '\0'));
    for (int i = 0; i < TXN_MODEL_COUNT; i++)
        for (int j = 0; j < TXN_MODEL_COUNT; j++)
            require(result.models[i] != CHECK_PASS || result.models[j] != CHECK_FAIL ||
                    !txn_model_implies((enum txn_model)i, (enum txn_model)j));
    text_free(&text);
    txn_result_free(&result);
    txn_history_free(&history);
    return 0;
}
