experiment: apkv/split.yaml

terminal:
  summary: an available store responds on both sides of a partition
  question: >-
    These servers respond even when they cannot reach each other. Does any client wait, and are the
    responses up to date?
  verdict: pass
  answer: >-
    No client waited, but neither side saw the other's writes during the partition. Add
    'linearizable' to the expectations and run it again to see a stale read.

browser:
  title: Servers without a leader
  scenario: >-
    These servers have no leader. They send each other their latest writes in the background. At 3 s
    a network partition isolates n1.
  question: Which side serves its clients during the partition?
  outcome: side-that-serves
  choices:
    - Both sides
    - Only the larger side
    - Only the smaller side
    - Neither side
  reasons:
    Both sides: >-
      Each server responds from its own copy, so the store stays available. The price is that the
      copies diverge: go back to the partition and compare them. After it heals, the last write wins
      and they agree again. This is eventual consistency.
