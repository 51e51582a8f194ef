#include "tests/unit/chaos/check/txn/oracle.h"

static const struct txn_operation *operations_of(const struct txn_history *history, uint32_t txn)
{
    return history->operations + history->txns[txn].operation;
}

void add_writes(const struct txn_history *history, uint32_t txn, uint32_t count, uint32_t key,
                struct values *values)
{
    const struct txn_operation *operations = operations_of(history, txn);
    for (uint32_t i = 0; i < count; i++)
        if (operations[i].key == key && operations[i].length == TXN_WRITES)
            values->at[values->count++] = operations[i].value;
}

void find_state(const struct execution *execution, uint32_t visible, uint32_t key,
                struct values *values)
{
    values->count = 0;
    for (uint32_t i = 0; i < execution->count; i++)
        if (visible >> i & 1)
            add_writes(execution->history, execution->order[i],
                       execution->history->txns[execution->order[i]].count, key, values);
}

static bool is_known_read(const struct txn_history *history, uint32_t txn, uint32_t index)
{
    uint32_t length = operations_of(history, txn)[index].length;
    return length != TXN_WRITES && (history->txns[txn].outcome == HISTORY_OK ||
                                    history->txns[txn].reads_known || length > 0);
}

static int64_t initial_of(const struct txn_history *history)
{
    return history->has_initial ? history->initial : HISTORY_NIL;
}

static struct values result_of(const struct txn_history *history, const struct txn_operation *read)
{
    struct values values;
    values.at[0] = read->length ? read->value : HISTORY_NIL;
    values.count = 1;
    if (history->lists)
        for (values.count = 0; values.count < read->length; values.count++)
            values.at[values.count] = history->elements[read->first + values.count];
    return values;
}

static bool is_prefix(const struct values *prefix, const struct values *whole)
{
    for (uint32_t i = 0; i < prefix->count; i++)
        if (i == whole->count || prefix->at[i] != whole->at[i])
            return false;
    return true;
}

static bool read_fits(const struct execution *execution, uint32_t visible, uint32_t txn,
                      uint32_t index)
{
    const struct txn_history *history = execution->history;
    const struct txn_operation *read = &operations_of(history, txn)[index];
    struct values state, result = result_of(history, read);
    find_state(execution, visible, read->key, &state);
    add_writes(history, txn, index, read->key, &state);
    if (history->lists)
        return result.count == state.count && is_prefix(&result, &state);
    return result.at[0] == (state.count ? state.at[state.count - 1] : initial_of(history));
}

/* Returns the transactions that write a value with one of their first `count` operations. */
static uint32_t writers_of(const struct txn_history *history, uint32_t key, int64_t value,
                           uint32_t count)
{
    uint32_t writers = 0;
    for (uint32_t i = 0; i < history->count; i++)
        for (uint32_t j = 0; j < history->txns[i].count && j < count; j++) {
            const struct txn_operation *write = &operations_of(history, i)[j];
            if (write->key == key && write->length == TXN_WRITES && write->value == value)
                writers |= 1U << i;
        }
    return writers;
}

/* Whether every value of a dirty read was written, as often as it occurs, and not afterward. */
static bool dirty_read_fits(const struct txn_history *history, uint32_t txn, uint32_t index)
{
    const struct txn_operation *read = &operations_of(history, txn)[index];
    struct values result = result_of(history, read), written = {.count = 0};
    for (uint32_t i = 0; i < history->count; i++)
        add_writes(history, i, i == txn ? index : history->txns[i].count, read->key, &written);
    if (!history->lists)
        written.at[written.count++] = initial_of(history);
    for (uint32_t i = 0; i < result.count; i++) {
        uint32_t j = 0;
        while (j < written.count && written.at[j] != result.at[i])
            j++;
        if (j == written.count)
            return false;
        written.at[j] = written.at[--written.count];
    }
    return true;
}

static bool reads_fit(const struct execution *execution, uint32_t visible, uint32_t txn)
{
    const struct txn_history *history = execution->history;
    enum level level = execution->definition.level;
    for (uint32_t i = 0; i < history->txns[txn].count; i++) {
        if (!is_known_read(history, txn, i))
            continue;
        bool fits = level == UNCOMMITTED ? dirty_read_fits(history, txn, i)
                                         : read_fits(execution, visible, txn, i);
        for (uint32_t j = 0; level == COMMITTED && j < execution->count; j++)
            fits = fits || read_fits(execution, (1U << j) - 1, txn, i);
        if (!fits)
            return false;
    }
    return true;
}

/* Whether each read of a list, without its aborted elements, is a prefix of the final list. */
static bool lists_fit(const struct execution *execution)
{
    const struct txn_history *history = execution->history;
    for (uint32_t i = 0; history->lists && i < execution->count; i++) {
        uint32_t txn = execution->order[i];
        for (uint32_t j = 0; j < history->txns[txn].count; j++) {
            const struct txn_operation *read = &operations_of(history, txn)[j];
            if (!is_known_read(history, txn, j))
                continue;
            struct values result = result_of(history, read), kept = {.count = 0}, final;
            for (uint32_t k = 0; k < result.count; k++)
                if (writers_of(history, read->key, result.at[k], OPERATIONS_MAX) &
                    execution->committed)
                    kept.at[kept.count++] = result.at[k];
            find_state(execution, UINT32_MAX, read->key, &final);
            if (!is_prefix(&kept, &final))
                return false;
        }
    }
    return true;
}

static bool precedes(const struct execution *execution, uint32_t a, uint32_t b)
{
    const struct txn *first = &execution->history->txns[a], *second = &execution->history->txns[b];
    enum ordering ordering = execution->definition.ordering;
    return first->outcome == HISTORY_OK &&
           ((ordering == REAL_TIME && first->end < second->invoke) ||
            (ordering >= SESSION && first->process == second->process && a < b));
}

static bool write_same_key(const struct txn_history *history, uint32_t a, uint32_t b)
{
    struct values values;
    values.count = 0;
    for (uint32_t i = 0; i < history->txns[a].count && values.count == 0; i++)
        if (operations_of(history, a)[i].length == TXN_WRITES)
            add_writes(history, b, history->txns[b].count, operations_of(history, a)[i].key,
                       &values);
    return values.count > 0;
}

/* Whether the model lets the next transaction see exactly these earlier ones. */
static bool may_see(const struct execution *execution, uint32_t visible, uint32_t txn)
{
    enum level level = execution->definition.level;
    if (level >= PREFIX && (visible & (visible + 1)))
        return false;
    for (uint32_t i = 0; i < execution->count; i++) {
        uint32_t other = execution->order[i];
        if (visible >> i & 1
                ? level == CAUSAL && (execution->visible[i] & ~visible)
                : level == SERIAL || level <= COMMITTED || precedes(execution, other, txn) ||
                      (level == SNAPSHOT && write_same_key(execution->history, other, txn)))
            return false;
    }
    return true;
}

static bool may_commit(const struct execution *execution, uint32_t txn)
{
    for (uint32_t i = 0; i < execution->history->count; i++)
        if (!(execution->committed >> i & 1) && precedes(execution, i, txn))
            return false;
    return !(execution->committed >> txn & 1) &&
           execution->history->txns[txn].outcome != HISTORY_FAIL;
}

/* Tries every way to complete an execution. */
static bool extend(struct execution *execution)
{
    if (!(execution->required & ~execution->committed) && lists_fit(execution))
        return true;
    for (uint32_t txn = 0; txn < execution->history->count; txn++)
        for (uint32_t visible = may_commit(execution, txn) ? 1U << execution->count : 0;
             visible-- > 0;) {
            if (!may_see(execution, visible, txn) || !reads_fit(execution, visible, txn))
                continue;
            execution->order[execution->count] = txn;
            execution->visible[execution->count++] = visible;
            execution->committed ^= 1U << txn;
            if (extend(execution))
                return true;
            execution->committed ^= 1U << txn;
            execution->count--;
            if (execution->definition.level != CAUSAL)
                break; /* Later transactions do not depend on what this one saw. */
        }
    return false;
}

/* Under read uncommitted a read proves nothing about its writer. By convention, a transaction with
 * an unknown outcome still counts as committed if it is the only possible origin of a read. */
static void require_observed(struct execution *execution, uint32_t txn)
{
    const struct txn_history *history = execution->history;
    uint32_t failed = 0;
    for (uint32_t i = 0; i < history->count; i++)
        failed |= (uint32_t)(history->txns[i].outcome == HISTORY_FAIL) << i;
    for (uint32_t i = 0; i < history->txns[txn].count; i++) {
        const struct txn_operation *read = &operations_of(history, txn)[i];
        if (!is_known_read(history, txn, i))
            continue;
        struct values result = result_of(history, read);
        for (uint32_t j = 0; j < result.count; j++) {
            uint32_t writers =
                writers_of(history, read->key, result.at[j], OPERATIONS_MAX) & ~failed;
            if (!(writers & (writers - 1)) && result.at[j] != initial_of(history))
                execution->required |= writers;
        }
    }
}

bool oracle_holds(const struct txn_history *history, enum txn_model model)
{
    struct execution execution = {.history = history, .definition = definitions[model]};
    for (uint32_t i = 0; i < history->count; i++)
        execution.required |= (uint32_t)(history->txns[i].outcome == HISTORY_OK) << i;
    for (uint32_t round = 0; model == TXN_READ_UNCOMMITTED && round < history->count; round++)
        for (uint32_t i = 0; i < history->count; i++)
            if (execution.required >> i & 1)
                require_observed(&execution, i);
    /* Every model requires this much, and checking it first saves trying all orders. */
    for (uint32_t i = 0; i < history->count; i++)
        for (uint32_t j = 0; (execution.required >> i & 1) && j < history->txns[i].count; j++)
            if (is_known_read(history, i, j) && !dirty_read_fits(history, i, j))
                return false;
    return extend(&execution);
}
