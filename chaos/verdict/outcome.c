#include "chaos/verdict/outcome.h"

const char *verdict_outcome_name(enum verdict_outcome outcome)
{
    static const char *const names[] = {"pass", "fail", "cannot run", "unknown"};
    return names[outcome];
}
