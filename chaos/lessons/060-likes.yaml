experiment: apkv/counter.yaml

terminal:
  summary: a counter that merges without loss (CRDT)
  question: Both sides of a partition count likes. Is the total correct after it heals?
  verdict: pass
  answer: >-
    Yes, because the counter stores a separate count for each server. During the partition the two
    sides read different totals, and both were too low.

browser:
  title: Both sides count
  scenario: Clients add likes to one counter. From 3 s to 7 s n1 is isolated, and both sides count.
  question: What is the total after the partition heals?
  outcome: first-expectation
  choices:
    - It is exact
    - Some likes are lost
  reasons:
    It is exact: >-
      The counter stores a separate count for each server, so updates can be merged in any order.
      This is a conflict-free replicated data type (CRDT).
