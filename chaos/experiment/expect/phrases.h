/* The phrases of an expectation may stand in any order: "availability at least 50% during faults"
 * means the same as "during faults, availability at least 50%". The parser knows one order for each
 * expectation, so this module offers it the others. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECT_PHRASES_H
#define SEVER_CHAOS_EXPERIMENT_EXPECT_PHRASES_H

#include <stdbool.h>
#include <stddef.h>

enum { PHRASES_WORDS_MAX = 24 };

/* Receives one arrangement of the words, and returns true if it is a valid expectation. */
typedef bool (*phrases_accept_fn)(void *context, const char *const words[], size_t count);

/* Moves the phrases ("of reads", "during faults", "within 2s", "at least 50%") behind the other
 * words, in every order, until `accept` returns true. The filler words "the" and "is" are left out.
 * Returns false if no order was accepted. `count` is at most PHRASES_WORDS_MAX. */
bool phrases_try_orders(const char *const words[], size_t count, phrases_accept_fn accept,
                        void *context);

#endif
