/* This file derives the outcome, value and reason of an operation from a Redis protocol reply. */
#include "chaos/workload/outcome.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void outcome_set_string(struct history_operation *operation, const char *text, size_t length)
{
    char *string = memory_allocate(length + 1);
    for (size_t i = 0; i < length; i++)
        string[i] = text[i] ? text[i] : '?';
    string[length] = '\0';
    free(operation->string);
    operation->string = string;
    size_t valid = strspn(string, "0123456789,");
    while (valid < length && valid > 0 && string[valid - 1] != ',')
        valid--;
    if (valid < length)
        outcome_set_garbage(operation, string + valid, length - valid);
}

void outcome_set_reason(struct history_operation *operation, const char *text, size_t length)
{
    size_t room = sizeof(operation->reason) - 1;
    while (length > 0 && (text[length - 1] == '\n' || text[length - 1] == ' '))
        length--;
    length = length < room ? length : room;
    for (size_t i = 0; i < length; i++)
        operation->reason[i] = text[i] >= ' ' && text[i] < 127 ? text[i] : '?';
    operation->reason[length] = '\0';
}

/* ---- registers --- */

static bool starts_with(const struct resp_reply *reply, const char *word)
{
    size_t length = strlen(word);
    return reply->length >= length && memcmp(reply->text, word, length) == 0;
}

/* Parses a positive decimal number, which is the only form that clients write. */
static bool read_value(const struct resp_reply *reply, int64_t *value)
{
    char digits[24];
    if (reply->kind != RESP_BULK || reply->length == 0 || reply->length >= sizeof(digits) ||
        reply->text[0] == '0')
        return false;
    for (size_t i = 0; i < reply->length; i++)
        if (reply->text[i] < '0' || reply->text[i] > '9')
            return false;
    memcpy(digits, reply->text, reply->length);
    digits[reply->length] = '\0';
    errno = 0;
    *value = strtoll(digits, NULL, 10);
    return errno == 0;
}

void outcome_set_garbage(struct history_operation *operation, const char *text, size_t length)
{
    enum { QUOTED_MAX = HISTORY_REASON_MAX - sizeof("unexpected reply ''") };
    struct text reason = {0};
    text_append(&reason, "unexpected reply '");
    text_append_bytes(&reason, text, length < QUOTED_MAX ? length : QUOTED_MAX);
    text_append(&reason, "'");
    outcome_set_reason(operation, text_get(&reason), reason.length);
    text_free(&reason);
    operation->is_garbage = true;
}

void outcome_set_garbage_reply(struct history_operation *operation, const struct resp_reply *reply)
{
    operation->is_garbage = true;
    if (reply->kind == RESP_INTEGER)
        snprintf(operation->reason, HISTORY_REASON_MAX, "unexpected reply :%lld",
                 (long long)reply->integer);
    else if (reply->kind == RESP_NIL)
        snprintf(operation->reason, HISTORY_REASON_MAX, "unexpected reply nil");
    else
        outcome_set_garbage(operation, reply->text, reply->length);
}

/* Records a reply that no client can have caused. A read succeeds with HISTORY_GARBAGE. */
static void interpret_garbage(struct history_operation *operation, const struct resp_reply *reply)
{
    bool read = operation->function == HISTORY_READ;
    operation->outcome = read ? HISTORY_OK : HISTORY_UNKNOWN;
    if (read)
        operation->value = HISTORY_GARBAGE;
    outcome_set_garbage_reply(operation, reply);
}

static void interpret_register(struct history_operation *operation, const struct resp_reply *reply)
{
    bool one = reply->kind == RESP_INTEGER && reply->integer == 1;
    bool zero = reply->kind == RESP_INTEGER && reply->integer == 0;
    bool nil = reply->kind == RESP_NIL;
    bool done = resp_reply_is(reply, "OK");
    operation->outcome = HISTORY_OK;
    switch (operation->function) {
    case HISTORY_READ:
        if (nil)
            operation->value = HISTORY_NIL;
        else if (!read_value(reply, &operation->value))
            interpret_garbage(operation, reply);
        break;
    case HISTORY_WRITE:
        if (!done)
            interpret_garbage(operation, reply);
        break;
    default: /* cas */
        if (zero || nil)
            operation->outcome = HISTORY_MISMATCH;
        else if (!done && !one)
            interpret_garbage(operation, reply);
        break;
    }
}

void outcome_interpret_register(struct history_operation *operation, int code, bool sent,
                                const struct resp_reply *reply, const char *message)
{
    operation->reason[0] = '\0';
    if (code == 0 && reply->kind != RESP_ERROR) {
        interpret_register(operation, reply);
        return;
    }
    bool had_no_effect = operation->function == HISTORY_READ;
    if (code == 0) {
        outcome_set_reason(operation, reply->text, reply->length);
        had_no_effect |= starts_with(reply, "NOQUORUM") || starts_with(reply, "NOTDONE");
    } else {
        outcome_set_reason(operation, message, strlen(message));
        had_no_effect |= !sent;
    }
    operation->outcome = had_no_effect ? HISTORY_FAIL : HISTORY_UNKNOWN;
}

/* ---- sets, counters and strings --- */

/* Recognizes the errors that Redis and raftkv return before they execute a command. Any other
 * error, such as a plain ERR or that of a proxy, may come after the execution. */
static bool is_refusal(const struct resp_reply *reply)
{
    static const char *const words[] = {
        "READONLY", "NOREPLICAS", "LOADING",  "MASTERDOWN", "OOM",       "MISCONF",
        "NOAUTH",   "NOPERM",     "BUSY",     "DENIED",     "WRONGTYPE", "CLUSTERDOWN",
        "MOVED",    "ASK",        "TRYAGAIN", "EXECABORT",  "NOQUORUM",  "NOTDONE"};
    static const char *const texts[] = {"ERR unknown command", "ERR max number of clients reached"};
    size_t word = 0;
    while (word < reply->length && reply->text[word] != ' ')
        word++;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (word == strlen(words[i]) && memcmp(reply->text, words[i], word) == 0)
            return true;
    }
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        size_t length = strlen(texts[i]);
        if (reply->length >= length && memcmp(reply->text, texts[i], length) == 0)
            return true;
    }
    return false;
}

void outcome_interpret_add(struct history_operation *operation, int code, bool sent,
                           const struct resp_reply *reply, const char *message)
{
    operation->reason[0] = '\0';
    operation->outcome = HISTORY_UNKNOWN;
    if (code < 0) {
        outcome_set_reason(operation, message, strlen(message));
        operation->outcome = sent ? HISTORY_UNKNOWN : HISTORY_FAIL;
    } else if (reply->kind == RESP_INTEGER && reply->integer == 1) {
        operation->outcome = HISTORY_OK;
    } else if (reply->kind == RESP_ERROR) {
        outcome_set_reason(operation, reply->text, reply->length);
        operation->outcome = is_refusal(reply) ? HISTORY_FAIL : HISTORY_UNKNOWN;
    } else {
        outcome_set_garbage_reply(operation, reply);
        operation->is_garbage = reply->kind != RESP_INTEGER; /* Other numbers can have a meaning. */
    }
}

void outcome_interpret_count(struct history_operation *operation, int code, bool sent,
                             const struct resp_reply *reply, const char *message)
{
    if (operation->function == HISTORY_READ) {
        outcome_interpret_register(operation, code, sent, reply, message);
        if (operation->outcome == HISTORY_OK && operation->value == HISTORY_GARBAGE &&
            resp_reply_is(reply, "0")) { /* Unlike a register, a counter may be 0. */
            operation->value = 0;
            operation->is_garbage = false;
            operation->reason[0] = '\0';
        }
        return;
    }
    outcome_interpret_add(operation, code, sent, reply, message);
    if (code == 0 && reply->kind == RESP_INTEGER) { /* Any sum counts as success. */
        operation->outcome = HISTORY_OK;
        operation->reason[0] = '\0';
    }
}

static void interpret_string(struct history_operation *operation, const struct resp_reply *reply)
{
    static const char unexpected[] = "unexpected reply";
    bool string = reply->kind == RESP_BULK || reply->kind == RESP_STATUS;
    bool nil = reply->kind == RESP_NIL;
    operation->outcome = HISTORY_OK;
    if (operation->function == HISTORY_GET)
        outcome_set_string(operation,
                           string ? reply->text : unexpected, /* No client writes this. */
                           string ? reply->length
                           : nil  ? 0
                                  : strlen(unexpected));
    else if (operation->function == HISTORY_PUT ? !resp_reply_is(reply, "OK")
                                                : reply->kind != RESP_INTEGER) {
        operation->outcome = HISTORY_UNKNOWN;
        outcome_set_garbage_reply(operation, reply);
    }
}

void outcome_interpret_string(struct history_operation *operation, int code, bool sent,
                              const struct resp_reply *reply, const char *message)
{
    operation->reason[0] = '\0';
    if (code == 0 && reply->kind != RESP_ERROR) {
        interpret_string(operation, reply);
        return;
    }
    outcome_interpret_add(operation, code, sent, reply, message);
    if (operation->function == HISTORY_GET)
        operation->outcome = HISTORY_FAIL;
}

/* ---- the node -------------------------------------------------------------------------------- */

void workload_describe_ready(const char *waiting, struct text *out)
{
    text_append(out, "ready:%d\r\n", !*waiting);
    if (*waiting)
        text_append(out, "waiting:%s\r\n", waiting);
}

/* An apkv node is ready once all of its peers are reachable and have the same data. */
void workload_describe_apkv(size_t node_count, struct text *info)
{
    struct text missing = {0};
    char equal[24];
    resp_info_field(text_get(info), info->length, "peers_equal", equal, sizeof(equal));
    if (strtoul(equal, NULL, 10) + 1 < node_count)
        text_append(&missing, "its peers (%s of %zu have the same data)", *equal ? equal : "0",
                    node_count - 1);
    workload_describe_ready(text_get(&missing), info);
    text_free(&missing);
}

void outcome_refuse(struct history_operation *operation, const char *reason)
{
    operation->outcome = HISTORY_FAIL;
    outcome_set_reason(operation, reason, strlen(reason));
}

void outcome_decline(struct history_operation *operation)
{
    outcome_refuse(operation, OUTCOME_DECLINED);
    operation->outcome = HISTORY_MISMATCH;
}
