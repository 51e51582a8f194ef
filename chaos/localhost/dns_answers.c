#include "chaos/localhost/dns_answers.h"

#include <arpa/nameser.h>
#include <resolv.h>
#include <string.h>

enum { FLAGS_AT = 2, QUESTIONS_AT = 4, ANSWERS_AT = 6, IS_RESPONSE = 0x80 };
enum { DATA_LENGTH_AT = 8 }; /* This offset starts after a record's name. */

static unsigned read_number(const unsigned char *bytes)
{
    return (unsigned)bytes[0] << 8 | bytes[1];
}

/* The name becomes a part of a command that the user may paste. */
static bool is_host_name(const char *name)
{
    static const char valid[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return *name && !name[strspn(name, valid)];
}

/* Returns the beginning of the next record, or NULL if this one is incomplete. */
static const unsigned char *read_record(const unsigned char *at, const unsigned char *end,
                                        struct dns_answers *answers)
{
    int name_bytes = dn_skipname(at, end);
    if (name_bytes < 0 || end - at < name_bytes + NS_RRFIXEDSZ)
        return NULL;
    const unsigned char *fields = at + name_bytes, *data = fields + NS_RRFIXEDSZ;
    unsigned data_bytes = read_number(fields + DATA_LENGTH_AT);
    if ((size_t)(end - data) < data_bytes)
        return NULL;
    if (read_number(fields) == ns_t_a && data_bytes == NS_INADDRSZ)
        answers->addresses[answers->count++] = address_from_bytes(data, NS_INADDRSZ, 0);
    return data + data_bytes;
}

void dns_answers_parse(const unsigned char *bytes, size_t length, struct dns_answers *answers)
{
    if (length < NS_HFIXEDSZ || !(bytes[FLAGS_AT] & IS_RESPONSE) ||
        read_number(bytes + QUESTIONS_AT) != 1)
        return;
    const unsigned char *end = bytes + length, *at = bytes + NS_HFIXEDSZ;
    int name_bytes = dn_expand(bytes, end, at, answers->name, sizeof(answers->name));
    if (name_bytes < 0 || end - at < name_bytes + NS_QFIXEDSZ || !is_host_name(answers->name))
        return;
    at += name_bytes + NS_QFIXEDSZ;
    for (unsigned left = read_number(bytes + ANSWERS_AT);
         at && left && answers->count < DNS_ANSWERS_MAX; left--)
        at = read_record(at, end, answers);
}
