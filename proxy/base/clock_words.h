/* Handles the text form of a clock rule, which the command line and experiments use. */
#ifndef SEVER_BASE_CLOCK_WORDS_H
#define SEVER_BASE_CLOCK_WORDS_H

#include "proxy/base/clock_rule.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Reads one part into *rule. `word` is offset, date, drift, strobe, every, step, after or slew. Any
 * other word returns -ENOENT without a message. An invalid text returns -EINVAL with advice. */
[[nodiscard]]
int clock_rule_parse_part(const char *word, const char *text, struct clock_rule *rule,
                          struct error *error);

/* Parses and validates a whole rule, such as "+2ms drift 50ppm", "freeze" or "reset slew 1%".
 * Returns 0 or -EINVAL. */
[[nodiscard]]
int clock_rule_parse(const char *const words[], size_t count, struct clock_rule *rule,
                     struct error *error);

/* Returns NULL if the rule is valid. Otherwise returns an error message, and sets *key to the
 * invalid field, such as "drift_ppb". */
const char *clock_rule_check(const struct clock_rule *rule, const char **key);

/* Appends the words that clock_rule_parse reads back, or "true time". */
void clock_rule_format(const struct clock_rule *rule, struct text *text);

#endif
