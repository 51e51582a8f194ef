experiment: ledger/raft.yaml

terminal:
  summary: the same ledger in Raft's replicated log
  question: >-
    One clock falls 2 ms behind, but a leader appends all entries to one log. Can a reply come
    before the entry that it replies to?
  verdict: pass
  answer: >-
    No. The entry was already in the log when it was read, and the reply is appended after it. The
    price is a round trip to a quorum for each entry.

browser:
  title: A replicated log
  seconds: 3
  workload: {rate: 500}
  scenario: >-
    One clock falls 2 ms behind again. But now there are three servers, and their leader appends all
    entries to one replicated log.
  question: Does every reply come after the entry that it replies to?
  outcome: first-expectation
  choices:
    - Yes, 2 ms don’t matter
    - No, some come first
  reasons:
    Yes, 2 ms don’t matter: >-
      The entry was already in the log when it was read, and the reply is appended after it. The
      price is that each entry has to reach a quorum first.
