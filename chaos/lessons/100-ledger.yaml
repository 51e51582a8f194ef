experiment: ledger/clocks.yaml
arguments: [--clock, wall]

terminal:
  summary: 2 ms of clock skew reorder a ledger
  question: >-
    Two servers order one ledger by their clocks, and one clock falls 2 ms behind. Does any client
    notice?
  verdict: fail
  answer: >-
    Yes. If a client replies to an entry within 2 ms, the reply is sorted before the entry. The
    lessons 'hybrid', 'vector' and 'log' show three solutions.

browser:
  title: 2 ms of clock skew
  seconds: 3
  workload: {rate: 500}
  scenario: >-
    Two servers sort one ledger by their clocks. One clock falls 2 ms behind, which is called clock
    skew. Clients read the ledger and reply to new entries immediately.
  question: Does every reply come after the entry that it replies to?
  outcome: first-expectation
  choices:
    - Yes, 2 ms don’t matter
    - No, some come first
  reasons:
    No, some come first: >-
      A message takes less than 2 ms, so by the slow clock a quick reply is older than the entry
      that it replies to. Order must come from what a server has seen, not from its clock.
