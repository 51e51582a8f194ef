#include "chaos/history/scan.h"

#include <string.h>

enum { DIGITS_MAX = 18 }; /* A number with this many digits cannot overflow. */

struct scanner {
    const char *at, *end;
};

/* Consumes the text if it comes next. */
static inline bool take(struct scanner *scanner, const char *text, size_t length)
{
    if ((size_t)(scanner->end - scanner->at) < length || memcmp(scanner->at, text, length) != 0)
        return false;
    scanner->at += length;
    return true;
}
#define TAKE(scanner, literal) take(scanner, literal, sizeof(literal) - 1)

/* Reads an unsigned integer. As in JSON, a leading zero is invalid. */
static inline bool take_count(struct scanner *scanner, uint64_t *value)
{
    const char *begin = scanner->at;
    *value = 0;
    while (scanner->at < scanner->end && *scanner->at >= '0' && *scanner->at <= '9' &&
           scanner->at - begin < DIGITS_MAX)
        *value = *value * 10 + (uint64_t)(*scanner->at++ - '0');
    return scanner->at > begin && (*begin != '0' || scanner->at == begin + 1);
}

static inline bool take_id(struct scanner *scanner, uint32_t *id)
{
    uint64_t count;
    if (!take_count(scanner, &count) || count > UINT32_MAX)
        return false;
    *id = (uint32_t)count;
    return true;
}

static inline bool take_number(struct scanner *scanner, int64_t *value)
{
    uint64_t count;
    *value = HISTORY_NIL;
    if (TAKE(scanner, "null"))
        return true;
    bool negative = TAKE(scanner, "-");
    if (!take_count(scanner, &count))
        return false;
    *value = negative ? -(int64_t)count : (int64_t)count;
    return true;
}

/* Reads an ASCII string without escapes, including its closing quote. */
static inline bool take_string(struct scanner *scanner, struct scan_string *string)
{
    const char *begin = scanner->at;
    while (scanner->at < scanner->end && *scanner->at >= ' ' && *scanner->at <= '~' &&
           *scanner->at != '"' && *scanner->at != '\\')
        scanner->at++;
    *string = (struct scan_string){begin, (size_t)(scanner->at - begin)};
    return TAKE(scanner, "\"");
}

static inline bool take_type(struct scanner *scanner, enum scan_type *type)
{
    if (TAKE(scanner, "invoke\""))
        *type = SCAN_INVOKE;
    else if (TAKE(scanner, "ok\""))
        *type = SCAN_OK;
    else if (TAKE(scanner, "fail\""))
        *type = SCAN_FAIL;
    else if (TAKE(scanner, "info\""))
        *type = SCAN_INFO;
    else
        return false;
    return true;
}

static inline bool take_function(struct scanner *scanner, enum history_function *function)
{
    if (TAKE(scanner, "read\""))
        *function = HISTORY_READ;
    else if (TAKE(scanner, "write\""))
        *function = HISTORY_WRITE;
    else if (TAKE(scanner, "cas\""))
        *function = HISTORY_CAS;
    else if (TAKE(scanner, "add\""))
        *function = HISTORY_ADD;
    else
        return false;
    return true;
}

static inline bool take_value(struct scanner *scanner, struct scan_line *line)
{
    line->expected = 0;
    if (!operation_takes(line->function, OPERATION_TAKES_PAIR))
        return take_number(scanner, &line->value);
    return TAKE(scanner, "[") && take_number(scanner, &line->expected) && TAKE(scanner, ",") &&
           take_number(scanner, &line->value) && TAKE(scanner, "]");
}

bool scan_line(const char *text, size_t length, struct scan_line *line)
{
    struct scanner scanner = {text, text + length};
    if (!TAKE(&scanner, "{\"time_ns\":") || !take_count(&scanner, &line->time_ns) ||
        !TAKE(&scanner, ",\"process\":") || !take_id(&scanner, &line->process) ||
        !TAKE(&scanner, ",\"type\":\"") || !take_type(&scanner, &line->type) ||
        !TAKE(&scanner, ",\"f\":\"") || !take_function(&scanner, &line->function) ||
        !TAKE(&scanner, ",\"key\":\"") || !take_string(&scanner, &line->key) ||
        !TAKE(&scanner, ",\"value\":") || !take_value(&scanner, line) ||
        !TAKE(&scanner, ",\"node\":\"") || !take_string(&scanner, &line->node))
        return false;
    line->client = line->process;
    line->reason = (struct scan_string){0};
    if (TAKE(&scanner, ",\"client\":") && !take_id(&scanner, &line->client))
        return false;
    if (TAKE(&scanner, ",\"error\":\"") && !take_string(&scanner, &line->reason))
        return false;
    return TAKE(&scanner, "}") && scanner.at == scanner.end;
}
