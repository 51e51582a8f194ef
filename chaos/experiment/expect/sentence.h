/* The grammar that expectations share. The words of a sentence are matched from left to right. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECT_SENTENCE_H
#define SEVER_CHAOS_EXPERIMENT_EXPECT_SENTENCE_H

#include "chaos/experiment/expect/expectation.h"
#include "chaos/experiment/expect/phrases.h"
#include "chaos/experiment/reader.h"

enum { SENTENCE_MAX = 400 };

struct sentence {
    const struct reader *reader;
    const struct document_node *node;
    char copy[SENTENCE_MAX + 1];
    const char *words[PHRASES_WORDS_MAX];
    size_t count, next;
    const char *quoted; /* the text from the first quotation mark on, or NULL */
};

/* Returns the next word, or "" at the end. */
const char *sentence_peek(const struct sentence *sentence);

/* Consumes the next word if it is this one. */
bool sentence_take(struct sentence *sentence, const char *word);

/* Reports that `expected` should come next, and returns -EINVAL. */
[[nodiscard]]
int sentence_refuse(const struct sentence *sentence, const char *expected);

/* These parse a required phrase into the expectation, and return 0 or -EINVAL. */
[[nodiscard]]
int sentence_take_duration(struct sentence *sentence, struct experiment_expectation *expectation);
[[nodiscard]]
int sentence_take_within(struct sentence *sentence, struct experiment_expectation *expectation);
[[nodiscard]]
int sentence_take_count(struct sentence *sentence, struct experiment_expectation *expectation);
[[nodiscard]]
int sentence_take_bound(struct sentence *sentence, struct experiment_expectation *expectation);

/* These parse a phrase that may be absent. */
[[nodiscard]]
int sentence_take_side(struct sentence *sentence, struct experiment_expectation *expectation);
[[nodiscard]]
int sentence_take_phase(struct sentence *sentence, struct experiment_expectation *expectation);
void sentence_take_part(struct sentence *sentence, struct experiment_expectation *expectation);

#endif
