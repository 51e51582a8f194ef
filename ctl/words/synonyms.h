/* Recognizes the words that users of Toxiproxy, tc-netem and Jepsen try. A word either selects the
 * equivalent command, or is refused with advice that names it. */
#ifndef SEVER_CTL_WORDS_SYNONYMS_H
#define SEVER_CTL_WORDS_SYNONYMS_H

#include "ctl/words/arguments.h"

/* Replaces the command word (or the word after "help") if it is a synonym of a command. */
void synonyms_resolve(struct arguments *arguments);

/* Returns what to use instead of a command that does not exist, or NULL if there is no advice. */
const char *synonyms_command_advice(const char *word);

/* Returns ": " and what to use instead of an option that does not exist, or "". */
const char *synonyms_option_advice(const char *word);

#endif
