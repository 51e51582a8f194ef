/* Explains a failure. It lists the transactions involved, and then says why no order fits them. */
#include <inttypes.h>
#include <stdio.h>

#include "chaos/check/txn/model.h"

enum { OPERATIONS_SHOWN = 12, ELEMENTS_SHOWN = 8, STEPS_SHOWN = 12, FORK = 4 /* steps */ };

/* Formats a value of a register or an element of a list. */
struct value_text {
    char text[24];
};

static struct value_text format(const struct txn_history *history, int64_t value)
{
    struct value_text formatted = {"nil"};
    if (history->lists || value != HISTORY_NIL)
        snprintf(formatted.text, sizeof(formatted.text), "%" PRId64, value);
    return formatted;
}

/* Writes [1 2 3]. A long list is cut to its newest elements. */
static void write_list(const struct txn_history *history, const struct txn_operation *read,
                       struct text *out)
{
    uint32_t begin = read->length > ELEMENTS_SHOWN ? read->length - ELEMENTS_SHOWN : 0;
    text_append(out, "[%s", begin ? "... " : "");
    for (uint32_t i = begin; i < read->length; i++)
        text_append(out, "%s%" PRId64, i > begin ? " " : "", history->elements[read->first + i]);
    text_append(out, "]");
}

static void write_operation(const struct txn_history *history, const struct txn *txn,
                            const struct txn_operation *operation, struct text *out)
{
    const char *key = txn_key_name(history, operation->key);
    if (operation->length == TXN_WRITES) {
        text_append(out, "%s %s to %s", history->lists ? "append" : "write",
                    format(history, operation->value).text, key);
        return;
    }
    text_append(out, "read %s", key);
    if (txn->outcome == HISTORY_FAIL || !work_knows_read(txn, operation))
        return;
    text_append(out, ": ");
    if (history->lists)
        write_list(history, operation, out);
    else
        text_append(out, "%s", format(history, work_value(operation)).text);
}

static void write_txn(const struct txn_history *history, uint32_t number, size_t name,
                      struct text *out)
{
    static const char *const outcomes[] = {[HISTORY_OK] = "",
                                           [HISTORY_FAIL] = ", failed",
                                           [HISTORY_MISMATCH] = "",
                                           [HISTORY_UNKNOWN] = ", outcome unknown"};
    const struct txn *txn = &history->txns[number];
    text_append(out, "  T%zu (", name);
    if (txn->process != TXN_NO_PROCESS)
        text_append(out, "process %" PRIu32 "%s", txn->process, txn->invoke ? ", " : "");
    if (txn->invoke && history->timed)
        text_append(out, "invoked at +%.3f s",
                    (double)(txn->invoke - history->txns[0].invoke) / 1e9);
    else if (txn->invoke)
        text_append(out, "event %" PRIu64, txn->invoke);
    text_append(out, "%s): ", outcomes[txn->outcome]);
    for (uint32_t i = 0; i < txn->count && i < OPERATIONS_SHOWN; i++) {
        text_append(out, "%s", i ? "; " : "");
        write_operation(history, txn, &history->operations[txn->operation + i], out);
    }
    text_append(out, "%s\n", txn->count > OPERATIONS_SHOWN ? "; ..." : "");
}

static void write_read(const struct txn_history *history, const struct txn_step *step, size_t from,
                       size_t to, struct text *out)
{
    const struct txn_operation *read = &history->operations[step->from_operation],
                               *write = &history->operations[step->to_operation];
    const char *key = txn_key_name(history, read->key);
    if (history->lists)
        text_append(out, "T%zu read %s without the %" PRId64 " that T%zu appended", from, key,
                    write->value, to);
    else
        text_append(out, "T%zu read %s from %s, which is older than the %s that T%zu wrote", from,
                    format(history, work_value(read)).text, key, format(history, write->value).text,
                    to);
}

/* Explains a ww or wr edge. `witness` is the name of the transaction of step->witness. */
static void write_write(const struct txn_history *history, const struct txn_step *step, size_t from,
                        size_t to, size_t witness, struct text *out)
{
    const struct txn_operation *write = &history->operations[step->from_operation];
    const char *key = txn_key_name(history, write->key);
    const char *verb = history->lists ? "appended" : "wrote";
    struct value_text first = format(history, write->value);
    if (step->relation == TXN_WR) {
        text_append(out, "T%zu read the %s that T%zu %s to %s", to, first.text, from, verb, key);
        return;
    }
    struct value_text second = format(history, history->operations[step->to_operation].value);
    if (step->witness != TXN_NO_OPERATION)
        text_append(out, "T%zu read T%zu's %s from %s after T%zu had written %s", witness, to,
                    second.text, key, from, first.text);
    else
        text_append(out, "T%zu %s %s to %s after T%zu's %s", to, verb, second.text, key, from,
                    first.text);
}

static void write_reason(const struct txn_history *history, const struct txn_step *step,
                         size_t from, size_t to, size_t witness, struct text *out)
{
    if (step->relation == TXN_RW)
        write_read(history, step, from, to, out);
    else if (step->relation == TXN_REALTIME)
        text_append(out, "T%zu returned before T%zu was invoked", from, to);
    else if (step->relation != TXN_PROCESS)
        write_write(history, step, from, to, witness, out);
    else
        text_append(out, "the same process invoked T%zu first", from);
}

/* Transactions are numbered as they are first named: those on the cycle, and then the witnesses. */
struct names {
    uint32_t txns[2 * STEPS_SHOWN];
    size_t count;
};

static size_t name(struct names *names, uint32_t txn)
{
    size_t i = 0;
    while (i < names->count && names->txns[i] != txn)
        i++;
    if (i == names->count)
        names->txns[names->count++] = txn;
    return i + 1;
}

/* A long fork is a cycle of two writers and two readers, in which each reader saw one write and
 * missed the other. Returns the step at which its first writer stands, or FORK for other cycles. */
static size_t find_fork(const struct txn_result *result)
{
    size_t first = result->cycle[0].relation == TXN_RW;
    if (result->cycle_count != FORK)
        return FORK;
    for (size_t i = 0; i < FORK; i++)
        if (result->cycle[(first + i) % FORK].relation != (i % 2 ? TXN_RW : TXN_WR))
            return FORK;
    return first;
}

/* Says what one reader of a long fork saw and what it missed. */
static void write_reader(const struct txn_history *history, const struct txn_result *result,
                         size_t step, struct text *out)
{
    const struct txn_step *saw = &result->cycle[step], *missed = &result->cycle[(step + 1) % FORK];
    const struct txn_operation *one = &history->operations[saw->from_operation],
                               *other = &history->operations[missed->to_operation];
    text_append(out, "T%zu saw T%zu's %" PRId64 " in %s, but not T%zu's %" PRId64 " in %s",
                (step + 1) % FORK + 1, step + 1, one->value, txn_key_name(history, one->key),
                (step + 2) % FORK + 1, other->value, txn_key_name(history, other->key));
}

static void write_fork(const struct txn_history *history, const struct txn_result *result,
                       size_t first, struct text *out)
{
    write_reader(history, result, first, out);
    text_append(out, "; ");
    write_reader(history, result, (first + 2) % FORK, out);
    text_append(out, ".\n");
}

static void write_cycle(const struct txn_history *history, const struct txn_result *result,
                        struct text *out)
{
    size_t count = result->cycle_count, shown = count > STEPS_SHOWN ? STEPS_SHOWN : count;
    size_t fork = find_fork(result);
    size_t witnesses[STEPS_SHOWN] = {0};
    struct names names = {.count = 0};
    for (size_t i = 0; i < shown; i++)
        name(&names, result->cycle[i].from);
    for (size_t i = 0; i < shown; i++)
        if (result->cycle[i].witness != TXN_NO_OPERATION)
            witnesses[i] = name(&names, txn_of_operation(history, result->cycle[i].witness));
    for (size_t i = 0; i < names.count; i++)
        write_txn(history, names.txns[i], i + 1, out);
    text_append(out, "  %s%s%s: ", txn_anomaly_name(result->cycle_anomaly),
                fork < FORK ? ", a long fork" : "",
                result->shortest || count == 2 ? "" : " (a shorter cycle may exist)");
    if (fork < FORK) {
        write_fork(history, result, fork, out);
        return;
    }
    for (size_t i = 0; i < shown; i++) {
        size_t from = i + 1, to = i + 1 == count ? 1 : i + 2;
        text_append(out, "%s%sT%zu precedes T%zu because ", i ? "; " : "",
                    i + 1 == count ? "but " : "", from, to);
        write_reason(history, &result->cycle[i], from, to, witnesses[i], out);
    }
    if (shown < count)
        text_append(out, "; the cycle returns to T1 after %zu transactions", count);
    text_append(out, ".\n");
}

static void write_evidence(const struct txn_history *history, const struct txn_evidence *evidence,
                           struct text *out)
{
    write_txn(history, evidence->txn, 1, out);
    if (evidence->other != NONE && evidence->other != evidence->txn)
        write_txn(history, evidence->other, 2, out);
}

static void write_anomaly(const struct txn_history *history, const struct txn_result *result,
                          enum txn_anomaly anomaly, struct text *out)
{
    /* The key follows the first part. If there is a third part, the value stands before it. */
    static const char *const parts[TXN_G0][3] = {
        [TXN_DUPLICATE_ELEMENTS] = {"T1's read of ", " contains ", " twice"},
        [TXN_UNWRITTEN] = {"T1's read of ", " returned ", ", which no transaction wrote"},
        [TXN_INCOMPATIBLE_ORDER] = {"T1 and T2 read two lists from ", " that differ at T1's ",
                                    ", so neither is a prefix of the other"},
        [TXN_G1A] = {"T1's read of ", " returned ", ", which the failed transaction T2 wrote"},
        [TXN_DIRTY_UPDATE] = {"T1 appended to ", " after the ", " of the failed transaction T2"},
        [TXN_G1B] = {"T1's read of ", " returned ", ", which is not T2's last write to that key"},
        [TXN_FUTURE_READ] = {"T1's read of ", " returned ", " before T1 itself wrote that value"},
        [TXN_REORDERED_APPENDS] = {"T1's read of ", " has ",
                                   " without all earlier appends of the same transaction in front "
                                   "of it"},
        [TXN_INTERNAL] = {"T1's read of ", " contradicts what it had read or written before"},
        [TXN_LOST_UPDATE] = {"T1 and T2 both read the same version of ", " and then updated it"},
    };
    const struct txn_evidence *evidence = &result->evidence[anomaly];
    const char *key = txn_key_name(history, history->operations[evidence->operation].key);
    write_evidence(history, evidence, out);
    text_append(out, "  %s: %s%s%s", txn_anomaly_name(anomaly), parts[anomaly][0], key,
                parts[anomaly][1]);
    if (parts[anomaly][2])
        text_append(out, "%s%s", format(history, evidence->value).text, parts[anomaly][2]);
    if (result->found[anomaly] > 1)
        text_append(out, ". This anomaly occurs %" PRIu32 " times", result->found[anomaly]);
    text_append(out, ".\n");
}

void txn_explain(const struct txn_history *history, const struct txn_result *result,
                 struct text *out)
{
    enum txn_anomaly anomaly = txn_forbidden_anomaly(result, result->model);
    if (result->verdict != CHECK_FAIL)
        return;
    if (result->cycle_count > 0) {
        write_cycle(history, result, out);
    } else if (anomaly != TXN_ANOMALY_COUNT) {
        write_anomaly(history, result, anomaly, out);
    } else if (result->unordered.txn != NONE) {
        write_evidence(history, &result->unordered, out);
        text_append(out,
                    "  No order of the writes explains all reads. Both orders of T1's and T2's "
                    "writes to %s lead to a dependency cycle.\n",
                    txn_key_name(history, history->operations[result->unordered.operation].key));
    } else {
        text_append(out,
                    "  The transactions have a dependency cycle, but the check ran out of time "
                    "or memory before it could be listed.\n");
    }
}
