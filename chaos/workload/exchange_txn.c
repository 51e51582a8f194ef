/* Theory of operation
 *
 * Transactions over the Redis protocol. One watches all keys that it touches (WATCH), reads them
 * (GET), and queues what it makes of them (MULTI, SET) for EXEC, which does nothing when one of
 * them has changed meanwhile. What only reads ends with EXEC, too: else it saw no one moment. All
 * of this is one connection's: what comes after WATCH never goes out on a new one, and one on which
 * something went wrong before EXEC is closed, which ends what was begun there. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/exchange.h"

struct exchange_change {
    const char *key;
    struct text value; /* that is then there */
};

/* The first element of an answer to EXEC that isn't OK, if there is one: Redis does the other
 * commands all the same. */
static bool find_strange(const struct resp_reply *reply, struct resp_reply *element)
{
    const char *at = reply->text, *end = reply->text + reply->length;
    while (at < end) {
        long used = resp_parse_reply(at, (size_t)(end - at), element);
        if (used <= 0 || !resp_reply_is(element, "OK"))
            return true;
        at += used;
    }
    return false;
}

void driver_interpret_exec(struct history_operation *operation, int code, bool ended,
                           const struct resp_reply *reply, const char *message)
{
    static const char strange[] = "unexpected reply";
    struct resp_reply element = {.kind = RESP_NIL};
    operation->reason[0] = '\0';
    if (code < 0 || reply->kind == RESP_ERROR) {
        driver_interpret_add(operation, code, ended, reply, message);
        operation->outcome = ended ? operation->outcome : HISTORY_FAIL;
    } else if (reply->kind == RESP_NIL) {
        operation->outcome = HISTORY_FAIL;
        driver_set_reason(operation, DRIVER_OVERTAKEN, strlen(DRIVER_OVERTAKEN));
    } else if (reply->kind == RESP_ARRAY && !find_strange(reply, &element)) {
        operation->outcome = HISTORY_OK;
    } else {
        bool error = element.kind == RESP_ERROR;
        operation->outcome = HISTORY_UNKNOWN;
        driver_set_reason(operation, error ? element.text : strange,
                          error ? element.length : strlen(strange));
    }
}

static const struct txn *txn_of(const struct talk *talk)
{
    return &talk->txns->txns[talk->txns->count - 1];
}

static uint32_t key_at(const struct talk *talk, uint32_t step)
{
    return talk->txns->operations[txn_of(talk)->operation + step].key;
}

/* The answer is none of these kinds: an error, or none; one of another kind counts as none. */
static bool is_wrong(const struct exchange_response *answer, enum resp_kind kind,
                     enum resp_kind other, struct exchange_response *judged)
{
    *judged = *answer;
    if (answer->code < 0 || answer->reply->kind == RESP_ERROR)
        return true;
    if (answer->reply->kind == kind || answer->reply->kind == other)
        return false;
    judged->code = -EPROTO;
    judged->message = "unexpected reply";
    return true;
}

/* Something went wrong before EXEC: it did not happen. */
static bool give_up(struct talk *talk, const struct exchange_response *answer)
{
    driver_interpret_exec(talk->operation, answer->code, false, answer->reply, answer->message);
    talk->code = answer->code;
    talk->spoiled = true;
    return false;
}

static bool take_end(struct talk *talk, const struct exchange_response *answer)
{
    struct exchange_response judged;
    talk->spoiled = is_wrong(answer, RESP_ARRAY, RESP_NIL, &judged);
    talk->code = judged.code;
    driver_interpret_exec(talk->operation, judged.code, talk->change_count > 0 && answer->sent,
                          answer->reply, judged.message);
    return false;
}

/* After MULTI, and after each SET. */
static bool take_queued(struct talk *talk, const struct exchange_response *answer)
{
    struct exchange_response judged;
    if (is_wrong(answer, RESP_STATUS, RESP_STATUS, &judged))
        return give_up(talk, &judged);
    if (talk->changing == talk->change_count) {
        exchange_ask(talk, (const char *const[]){"EXEC"}, 1);
        talk->take = take_end;
        return true;
    }
    const struct exchange_change *change = &talk->changes[talk->changing++];
    const char *words[] = {"SET", change->key, text_get(&change->value)};
    exchange_ask(talk, words, 3);
    return true;
}

/* The next key that no earlier step has; when there is none, what it makes of them. */
static bool read_next(struct talk *talk)
{
    while (talk->step < txn_of(talk)->count && !driver_is_first(talk->txns, talk->step))
        talk->step++;
    if (talk->step < txn_of(talk)->count) {
        const char *words[] = {"GET", txn_key_name(talk->txns, key_at(talk, talk->step))};
        exchange_ask(talk, words, 2);
        return true;
    }
    exchange_ask(talk, (const char *const[]){"MULTI"}, 1);
    talk->take = take_queued;
    return true;
}

/* Keeps what the transaction makes of what is there. */
static bool take_value(struct talk *talk, const struct exchange_response *answer)
{
    struct exchange_response judged;
    const struct resp_reply *reply = answer->reply;
    if (is_wrong(answer, RESP_BULK, RESP_NIL, &judged))
        return give_up(talk, &judged);
    bool there = reply->kind == RESP_BULK;
    uint32_t key = key_at(talk, talk->step++);
    struct exchange_change *change = &talk->changes[talk->change_count];
    int changes = driver_play(talk->txns, key, there ? reply->text : "", there ? reply->length : 0,
                              &change->value);
    if (changes == -ERANGE) {
        driver_decline(talk->operation);
        talk->spoiled = true;
        return false;
    }
    change->key = txn_key_name(talk->txns, key);
    talk->change_count += changes > 0;
    return read_next(talk);
}

static bool take_watch(struct talk *talk, const struct exchange_response *answer)
{
    if (answer->code < 0 || answer->reply->kind != RESP_STATUS)
        return give_up(talk, answer);
    talk->bound = true;
    talk->take = take_value;
    return read_next(talk);
}

void exchange_begin_transaction(struct talk *talk)
{
    uint32_t steps = txn_of(talk)->count;
    const char **words = memory_allocate_zeroed(steps + 1, sizeof(*words));
    size_t count = 0;
    words[count++] = "WATCH";
    for (uint32_t i = 0; i < steps; i++)
        if (driver_is_first(talk->txns, i))
            words[count++] = txn_key_name(talk->txns, key_at(talk, i));
    exchange_ask(talk, words, count);
    free(words);
    talk->changes = memory_allocate_zeroed(steps + 1, sizeof(*talk->changes));
    talk->take = take_watch;
}

static void free_changes(struct talk *talk)
{
    for (uint32_t i = 0; talk->changes && i <= txn_of(talk)->count; i++)
        text_free(&talk->changes[i].value);
    free(talk->changes);
    talk->changes = NULL;
}

void exchange_end(struct talk *talk)
{
    free_changes(talk);
    txn_history_free(&talk->own);
    text_free(&talk->question);
}

/* ---- an element of a list -------------------------------------------------------------------- */

void exchange_begin_addition(struct talk *talk)
{
    const struct history_operation *operation = talk->operation;
    talk->own.lists = true;
    talk->txns = &talk->own;
    txn_begin(&talk->own, &(struct txn){0});
    txn_add(&talk->own, &(struct txn_operation){.key = txn_key(&talk->own, operation->key),
                                                .length = TXN_WRITES,
                                                .value = operation->value});
    exchange_begin_transaction(talk);
}

bool exchange_adds_again(struct talk *talk)
{
    const struct history_operation *operation = talk->operation;
    if (talk->txns != &talk->own || talk->code < 0 || operation->outcome != HISTORY_FAIL ||
        strcmp(operation->reason, DRIVER_OVERTAKEN) != 0)
        return false;
    free_changes(talk);
    talk->step = talk->change_count = talk->changing = 0;
    talk->bound = false;
    exchange_begin_transaction(talk);
    return true;
}
