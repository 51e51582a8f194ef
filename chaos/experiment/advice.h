/* Advice for errors in the maps of an experiment: complete examples, and the keys that are meant by
 * the words of other tools. `what` is the name of a map, as in reader_check_map. */
#ifndef SEVER_CHAOS_EXPERIMENT_ADVICE_H
#define SEVER_CHAOS_EXPERIMENT_ADVICE_H

/* The rows with this `what` explain a word in a sentence that is not an expectation. */
#define ADVICE_EXPECTATION "an expectation"

struct advice {
    const char *what;
    const char *words; /* the unknown keys, separated by spaces, or NULL for any mistake */
    /* This is the key that the words mean, or the manual's page for any mistake. It is NULL if the
     * words name nodes, which belong in the value of a step's action. */
    const char *key;
    const char *example; /* It is YAML on one line, and begins with a top-level key or a step. */
};

/* The last row is all zero. */
extern const struct advice advice_rows[];

/* Returns the advice for an unknown key, or the map's general advice if `word` is NULL. It returns
 * NULL if there is none. */
const struct advice *advice_find(const char *what, const char *word);

#endif
