experiment: ledger/clocks.yaml
arguments: [--clock, vector]

terminal:
  summary: the same ledger with vector clocks
  question: >-
    One clock falls 2 ms behind, but each entry records how many entries from each server came
    before it. Can a reply come before the entry that it replies to?
  verdict: pass
  answer: >-
    No. The reply's counts include that entry, so the reply is ordered after it. This is a vector
    clock, and it does not use the time at all.

browser:
  title: A vector clock
  seconds: 3
  workload: {rate: 500}
  scenario: >-
    One clock falls 2 ms behind again. But each entry now records how many entries from each server
    came before it. This is a vector clock.
  question: Does every reply come after the entry that it replies to?
  outcome: first-expectation
  choices:
    - Yes, 2 ms don’t matter
    - No, some come first
  reasons:
    Yes, 2 ms don’t matter: >-
      A reply’s counts include the entry that it replies to, so it is ordered after that entry. The
      time is not used at all.
