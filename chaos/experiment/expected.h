/* The key `expected`, which names the known failures of an experiment for `sever test`. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECTED_H
#define SEVER_CHAOS_EXPERIMENT_EXPECTED_H

#include <stdbool.h>

#include "chaos/experiment/template.h"

struct experiment_expected {
    bool fails;
    struct experiment_words failures; /* the texts of expectations; without any, all are meant */
};

#endif
