/* The checks of a counter and of a bank share a column and a kind of finding. */
#ifndef SEVER_CHAOS_TRY_CHECKS_TOTALS_H
#define SEVER_CHAOS_TRY_CHECKS_TOTALS_H

#include "chaos/try/checks/check.h"

void totals_append_cell(const struct row_view *row, struct text *out);

#endif
