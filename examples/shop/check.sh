#!/bin/sh
# An order is charged at most once. If the shop has confirmed it, its answer must be right too.
charges=$(wc -l <ledger)
echo "charges: $charges, answer: $(cat "$SEVER_OUTPUT")"
[ "$charges" -le 1 ] || exit 1
[ "$SEVER_STATUS" != 0 ] || { [ "$charges" = 1 ] && grep -qx '5 euros: paid' "$SEVER_OUTPUT"; }
