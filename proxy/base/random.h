/* Provides keyed random numbers. The value for the k-th unit depends only on its key and on k,
 * never on other events. The seed, link or route, direction and fault are folded into a key once,
 * and each draw then costs two multiplications.
 *
 * Each fold applies the SplitMix64 finalizer (Steele, Lea, Flood: Fast splittable pseudorandom
 * number generators, OOPSLA 2014). Do not use these numbers for secrets. */
#ifndef SEVER_BASE_RANDOM_H
#define SEVER_BASE_RANDOM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Probabilities are in parts per billion, so this value means certainty. */
#define RANDOM_PPB_ONE 1000000000u

/* Mixes 64 bits. The function is a bijection. */
static inline uint64_t random_mix(uint64_t x)
{
    x ^= x >> 30;
    x *= UINT64_C(0xbf58476d1ce4e5b9);
    x ^= x >> 27;
    x *= UINT64_C(0x94d049bb133111eb);
    x ^= x >> 31;
    return x;
}

/* Folds one more word into a key. The order of folds matters. */
static inline uint64_t random_key_fold(uint64_t key, uint64_t word)
{
    return random_mix(random_mix(key + UINT64_C(0x9e3779b97f4a7c15)) ^ word);
}

/* Folds a string (its bytes and its length) into a key. */
uint64_t random_key_fold_text(uint64_t key, const char *text);

/* Returns 64 random bits of `key` for unit `sequence`. `draw` numbers the draws of one unit. */
static inline uint64_t random_draw(uint64_t key, uint64_t sequence, uint32_t draw)
{
    return random_mix(random_mix(key ^ (sequence * UINT64_C(0x9e3779b97f4a7c15))) +
                      draw * UINT64_C(0xd1b54a32d192ed03));
}

/* Maps 64 random bits to [0, bound), bound > 0 (Lemire 2019, the multiply-shift without the
 * rejection step: the bias is below bound / 2^64). */
static inline uint64_t random_below(uint64_t bits, uint64_t bound)
{
    return (uint64_t)(((unsigned __int128)bits * bound) >> 64);
}

/* Returns true with probability ppb / 1e9: never for 0, and always for RANDOM_PPB_ONE. */
static inline bool random_hits(uint64_t bits, uint32_t ppb)
{
    return random_below(bits, RANDOM_PPB_ONE) < ppb;
}

/* Returns the probability that at least one of `draws` independent draws hits, if each does with
 * probability ppb. That is 1 - (1 - p)^draws, rounded to parts per billion. A count of 0 is treated
 * as 1. */
uint32_t random_any_ppb(uint32_t ppb, uint32_t draws);

/* A sequential generator over the same draws, for schedules and workloads. */
struct random_stream {
    uint64_t key;
    uint64_t sequence;
};

static inline uint64_t random_next(struct random_stream *stream)
{
    return random_draw(stream->key, stream->sequence++, 0);
}

#endif
