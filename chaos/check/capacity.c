#include "chaos/check/capacity.h"

#include "chaos/check/check.h"
#include "chaos/check/txn/txn.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

/* These are the bytes that the checkers need for each operation, as found by lowering their limit
 * on simulated histories. The operations of the key that is being checked need more. */
enum {
    REGISTER_BYTES = 52,
    REGISTER_KEY_BYTES = 52,
    CAS_KEY_BYTES = 102,
    STRING_BYTES = 20,
    STRING_KEY_BYTES = 248,
    MODEL_OPERATION_BYTES = 200,
    LIST_TRANSACTION_BYTES = 270,
    REGISTER_TRANSACTION_BYTES = 560,
};

double capacity_operations(const struct experiment_expectation *expectation,
                           const struct experiment_workload *workload)
{
    const struct workload_type *type = workload_type_of(workload->kind);
    double keys = workload->keys ?: 1;
    if (expectation->model[0] && !type->transactions)
        return (double)TXN_MEMORY_BYTES / MODEL_OPERATION_BYTES;
    if (expectation->model[0])
        return (double)TXN_MEMORY_BYTES / (type->data == WORKLOAD_DATA_LISTS
                                               ? LIST_TRANSACTION_BYTES
                                               : REGISTER_TRANSACTION_BYTES);
    if (!expectation_type_of(expectation->kind)->splits_by_key)
        return 0;
    if (type->data == WORKLOAD_DATA_STRINGS)
        return (double)CHECK_MEMORY_BYTES / (STRING_BYTES + STRING_KEY_BYTES / keys);
    double key_bytes = workload->weights[HISTORY_CAS] ? CAS_KEY_BYTES : REGISTER_KEY_BYTES;
    /* A bound on the lag of reads needs no search for an order. */
    return (double)CHECK_MEMORY_BYTES /
           (REGISTER_BYTES + (expectation->within_ns ? 0 : key_bytes / keys));
}

/* The history of a set grows linearly, but the servers still send the whole set for each read. */
static void warn_of_large_reads(const struct experiment_workload *workload, double operations,
                                struct text *out)
{
    double adds = workload->weights[0], reads = workload->weights[1];
    double removals = workload->weights[2];
    if (workload_type_of(workload->kind)->data != WORKLOAD_DATA_SET || reads == 0)
        return;
    double per_weight = operations / (adds + reads + removals);
    double millions = reads * per_weight * (adds - removals) * per_weight / 2 / 1e6;
    if (millions >= 100)
        text_append(
            out,
            "each read returns the whole set, so the work of this run grows with the square of "
            "its duration (about %.0f million elements); use a shorter duration, a lower "
            "rate or fewer reads\n",
            millions);
}

void capacity_append_warnings(const struct experiment *experiment, struct text *out)
{
    const struct experiment_workload *workload = &experiment->workload;
    double seconds = (double)experiment->duration_ns / (double)NS_PER_S;
    double halt_s = (double)experiment_longest_halt_ns(experiment) / (double)NS_PER_S;
    double operations = workload->rate_per_s * (seconds + halt_s);
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        double most = capacity_operations(&experiment->expectations[i], workload);
        if (most > 0 && operations > most)
            text_append(
                out,
                "at its full rate, this run has up to %.1f million operations, but '%s' "
                "exceeds the checker's memory limit at about %.1f million and is then "
                "unknown; lower the rate or the duration, and run more seeds with --search\n",
                operations / 1e6, experiment->expectations[i].text, most / 1e6);
    }
    warn_of_large_reads(workload, workload->rate_per_s * seconds, out);
}
