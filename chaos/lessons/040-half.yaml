experiment: split-brain/three.yaml
arguments: [--bug, half-quorum]

terminal:
  summary: a wrong quorum size causes a split brain
  question: >-
    One server is isolated, and all three have a bug: they count one of three as a majority. What do
    clients see on the two sides?
  verdict: fail
  answer: >-
    Each side had a leader and accepted its own writes. This is a split brain. No single order of
    the operations explains all responses, so the history is not linearizable.

browser:
  title: Half is not a majority
  scenario: >-
    A programmer computed the quorum as n/2, which rounds down, so these servers count one of three
    as a majority. Everything works until a partition isolates the leader at 3 s.
  question: Will the responses that clients get stay consistent?
  outcome: first-expectation
  choices:
    - Yes, they stay consistent
    - No, they contradict each other
  reasons:
    Yes, they stay consistent: >-
      This run showed no contradiction. That needs the bug, a partition, and writes during it.
    No, they contradict each other: >-
      Each side had its own leader and its own value. This is a split brain. No single server could
      have given the responses that the verdict shows, so they are not linearizable.
