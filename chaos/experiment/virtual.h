/* The settings of a run in virtual time (chaos/doc/VIRTUAL.md). The strings are borrowed. */
#ifndef SEVER_CHAOS_EXPERIMENT_VIRTUAL_H
#define SEVER_CHAOS_EXPERIMENT_VIRTUAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

enum { VIRTUAL_VARIABLES_MAX = 32 };
#define VIRTUAL_MEMORY_MIN (INT64_C(128) << 20)
#define VIRTUAL_MEMORY_DEFAULT (INT64_C(2) << 30)
#define VIRTUAL_MEMORY_MAX (INT64_C(256) << 30)
/* Dates are seconds since 1970. The default is fixed, because a seed must repeat on any day. */
#define VIRTUAL_DATE_DEFAULT UINT64_C(1800000000)
#define VIRTUAL_DATE_TODAY UINT64_MAX

struct virtual_options {
    bool is_requested; /* The command line asks for the mode, which everything else then reads. */
    uint64_t memory_bytes;                        /* 0 selects the default */
    uint64_t date_s;                              /* 0 selects the default */
    const char *variables[VIRTUAL_VARIABLES_MAX]; /* the names of the variables to pass in */
    size_t variable_count;
};

/* Returns the time until which thread stalls may explain why a deadline was missed. */
uint64_t virtual_extend_deadline(uint64_t within_ns);

/* Accepts "today" and what date_parse accepts. */
[[nodiscard]]
int virtual_parse_date(const char *text, uint64_t *date_s, struct error *error);

#endif
