/* A tally is the typed result of looking at the data. A run makes one after each row, and one in
 * its final audit. It sends them as members of an entry of faults.json and of the result's `audit`,
 * and `sever try` decodes them again. The descriptor of each kind (findings.h) says where its
 * counts come from and what its members are called. */
#ifndef SEVER_CHAOS_TRY_CHECKS_TALLY_H
#define SEVER_CHAOS_TRY_CHECKS_TALLY_H

#include <jansson.h>

#include "chaos/check/audit.h"
#include "chaos/try/checks/findings.h"

struct interim_counts;

struct finding_tally {
    bool is_counted;  /* The counts are known, even if they are 0. */
    bool is_untested; /* The load has not brought about the situation that could show this kind. */
    uint64_t checked;
    uint64_t lasting; /* This many stayed wrong. Only the final audit makes them findings. */
    uint64_t passing; /* This many were wrong for a while, or in a way that may be allowed. */
    enum check_settling_state state; /* what the data came to while the load was paused */
    /* These omit unknown causes. Their times count from the start of the load. */
    struct check_origins lasting_origins, passing_origins;
};

struct tally { /* A zeroed one has looked at nothing. */
    struct finding_tally kinds[FINDING_CLASSES];
    bool has_split_brain;
    bool was_inspected; /* The next two members describe the history since the previous row. */
    bool has_violation;
    uint64_t operations;
};

/* This is what a run has measured. Each pointer may be NULL. */
struct tally_source {
    uint64_t start_ns;
    struct finding_tally writes;                   /* It becomes that of FINDING_LOSS. */
    struct finding_tally anomalies[ANOMALY_KINDS]; /* These have passing occurrences. */
    const struct check_surplus *surplus;           /* one for each enum check_surplus_kind */
    const struct interim_counts *inspected;
    bool has_split_brain, has_violation, lacks_aftermath;
    const enum check_settling_state *states; /* one for each kind */
};
struct tally tally_count(const struct tally_source *source);

/* Returns whether the final audit will probably turn the tally after a row into a finding. */
bool tally_is_suspect(const struct tally *tally);

enum tally_moment : unsigned char { TALLY_AFTER_ROW, TALLY_AT_END };
/* Adds the members that chaos/doc/JSON.md describes. */
void tally_encode(const struct tally *tally, enum tally_moment moment, json_t *object);
/* Adds only the members `counts`, without their origins. A row of try.json has those. */
void tally_encode_counts(const struct tally *tally, json_t *object);
/* Returns false if a member has the wrong type. A NULL object is empty. */
[[nodiscard]]
bool tally_decode(const json_t *object, enum tally_moment moment, struct tally *tally);

#endif
