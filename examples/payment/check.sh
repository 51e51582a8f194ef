#!/bin/sh
# Judges one run of checkout.py. A checkout may fail, but it must not charge twice.
fail() {
    echo "$1"
    exit 1
}

# A program can stop halfway with the status 0, as Node does if a promise is never settled.
grep -q 'The checkout has ended' "$SEVER_OUTPUT" || fail 'The checkout did not reach its end.'
charges=$(wc -l <ledger)
[ "$charges" -le 1 ] || fail "The customer was charged $charges times."
[ "$SEVER_STATUS" != 0 ] || [ "$charges" = 1 ] || fail 'The checkout succeeded without a charge.'
