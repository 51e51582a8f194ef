experiment: cap/consistent.yaml

terminal:
  summary: the CAP theorem on a consistent store
  question: >-
    A store that needs a quorum is expected to stay both consistent and available during a
    partition. Which expectation fails?
  verdict: fail
  answer: >-
    Availability fails. The isolated server cannot know what the others decide, so it refuses
    requests. The lesson 'stale' tests a store that always responds.

browser:
  title: The CAP theorem
  beside: cap/available.yaml
  scenario: >-
    We want consistency (every read sees the latest write) and availability (every server responds).
    At 3 s two different stores get the same network partition.
  question: Which store stays both consistent and available?
  outcome: store-that-passes
  choices:
    - Both
    - Only raftkv
    - Only apkv
    - Neither
  reasons:
    Neither: >-
      An isolated server can’t learn what the others write. It can refuse requests, as raftkv does
      (CP), or respond with a value that may be stale, as apkv does (AP). The CAP theorem says that
      there is no third choice.
