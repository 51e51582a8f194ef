#include "chaos/draft/operations.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define LEASE_MIN_NS (100 * NS_PER_MS)
#define LEASE_MAX_NS (3600 * NS_PER_S)

struct operation_list operations_list(const struct operation_options *options, const char *write,
                                      const char *read)
{
    const struct operation_command all[] = {
        {"--write", "write", "set {key} {value}", write},
        {"--acquire", "acquire", "lock {key} {owner}", options->acquire},
        {"--generate", "generate", "next", options->generate},
        {"--add", "add", "add {value}", options->add},
        {"--transfer", "transfer", "move {from} {to} {value}", options->transfer},
        {"--read", "read", options->add ? "get" : "get {key}", read},
        {"--release", "release", "unlock {key} {token}", options->release},
        {"--renew", "renew", "renew {key} {token}", options->renew},
        {"--cas", "cas", "swap {key} {from} {to}", options->cas},
        {"--remove", "remove", "delete {key}", options->remove},
    };
    _Static_assert(sizeof(all) / sizeof(all[0]) <= OPERATIONS_MAX, "the list holds all");
    struct operation_list list = {0};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
        if (all[i].text)
            list.items[list.count++] = all[i];
    return list;
}

bool operations_replace_write(const struct operation_options *options)
{
    return options->acquire || options->generate || options->add || options->transfer;
}

[[nodiscard]]
static int check_one_load(const struct operation_options *options, const char *write,
                          const char *read, struct error *error)
{
    const struct operation_options changes = {.acquire = options->acquire,
                                              .generate = options->generate,
                                              .add = options->add,
                                              .transfer = options->transfer};
    const struct operation_list list = operations_list(&changes, write, NULL);
    if (list.count > 1)
        return error_set(error, -EINVAL,
                         "%s and %s check different things: give each a try of its own",
                         list.items[0].option, list.items[1].option);
    if (read && (options->acquire || options->generate))
        return error_set(error, -EINVAL, "%s is judged by its own responses: remove --read",
                         list.items[0].option);
    return 0;
}

[[nodiscard]]
static int check_companions(const struct operation_options *options, const char *write,
                            const char *read, struct error *error)
{
    const struct {
        bool is_wrong;
        const char *message;
    } rules[] = {
        {options->acquire && !options->release,
         "--acquire and --release need each other: add --release"},
        {options->release && !options->acquire,
         "--acquire and --release need each other: add --acquire"},
        {options->renew && !options->acquire, "--renew needs --acquire and --release"},
        {options->lease && !options->acquire, "--lease needs --acquire and --release"},
        {options->renew && !options->lease,
         "--renew needs --lease TIME, which tells Sever how often to renew"},
        {options->renew && options->lease_ns == OPERATIONS_NO_LEASE,
         "a lock without a lease is never renewed: remove --renew, or give --lease a time"},
        {options->cas && !(write && read), "--cas needs --write and --read"},
        {options->remove && !(write && read), "--remove needs --write and --read"},
        {options->claims_once && !(write && read),
         "--exactly-once needs --write, and a --read that shows each effect of a write"},
        {options->cas && (options->remove || options->claims_once),
         "--cas checks something else than --remove and --exactly-once: give it a try of its own"},
        {options->add && !read, "--add needs --read, with a command that prints the total"},
        {options->transfer && !read,
         "--transfer needs --read, with a command that prints the balances"},
        {write && !read, "--write and --read need each other: add --read"},
        {read && !write && !operations_replace_write(options),
         "--write and --read need each other: add --write"},
    };
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (rules[i].is_wrong)
            return error_set(error, -EINVAL, "%s", rules[i].message);
    return 0;
}

/* Returns advice if the variables of a write belong to another operation, or else NULL. */
static const char *find_better_option(const char *write)
{
    bool has_value = strstr(write, "{value");
    if (strstr(write, "{owner}"))
        return "{owner} belongs to a lock: give the commands to --acquire and --release of sever "
               "try";
    if (strstr(write, "{from}") && strstr(write, "{to}"))
        return has_value ? "{from} and {to} are accounts: give the command to --transfer of sever "
                           "try"
                         : "{from} and {to} belong to a compare-and-set: give the command to --cas "
                           "of sever try, beside a plain --write";
    if (!has_value)
        return "the command does not use {value}, so its results cannot be checked: add {value}. "
               "If it takes none, sever try has --add for a counter, --generate for ids and "
               "--acquire for a lock. --check tests only availability";
    return NULL;
}

[[nodiscard]]
static int parse_lease(struct operation_options *options, struct error *error)
{
    if (!options->lease)
        return 0;
    if (strcmp(options->lease, "none") == 0) {
        options->lease_ns = OPERATIONS_NO_LEASE;
        return 0;
    }
    if (units_parse_duration(options->lease, &options->lease_ns, NULL) < 0 ||
        options->lease_ns < LEASE_MIN_NS || options->lease_ns > LEASE_MAX_NS)
        return error_set_at(error, -EINVAL, "--lease",
                            "expected a time from 100ms to 1h, or 'none' for a lock that never "
                            "expires, but found '%s'",
                            options->lease);
    return 0;
}

int operations_check(struct operation_options *options, const char *write, const char *read,
                     struct error *error)
{
    const char *advice = write ? find_better_option(write) : NULL;
    int code = parse_lease(options, error) ?: check_one_load(options, write, read, error);
    code = code ?: check_companions(options, write, read, error);
    if (code == 0 && advice)
        return error_set_at(error, -EINVAL, "--write", "%s", advice);
    return code;
}
