experiment: ledger/clocks.yaml
arguments: [--clock, hybrid]

terminal:
  summary: the same ledger with a hybrid logical clock
  question: >-
    One clock falls 2 ms behind, but a server gives each entry a later timestamp than any that it
    has seen. Can a reply come before the entry that it replies to?
  verdict: pass
  answer: >-
    No. The server had seen the entry, so the reply gets a later timestamp, whatever the wall clock
    says. This is a hybrid logical clock.

browser:
  title: A hybrid logical clock
  seconds: 3
  workload: {rate: 500}
  scenario: >-
    One clock falls 2 ms behind again. But a server now gives each entry a later timestamp than any
    that it has seen. This is a hybrid logical clock.
  question: Does every reply come after the entry that it replies to?
  outcome: first-expectation
  choices:
    - Yes, 2 ms don’t matter
    - No, some come first
  reasons:
    Yes, 2 ms don’t matter: >-
      The server had seen the entry, so the reply gets a later timestamp, whatever the wall clock
      says.
