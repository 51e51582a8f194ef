experiment: storm/backoff.yaml

terminal:
  summary: the same crash with exponential backoff and jitter
  question: >-
    A database crashes, and a thousand clients wait up to twice as long after each failure. Are they
    served sooner or later than if they retried every second?
  verdict: pass
  answer: >-
    Sooner. Few clients retry at the same time, so the queue stays short, and almost every request
    succeeds after the restart.

browser:
  title: Exponential backoff
  seconds: 16
  workload: {}
  scenario: The database crashes again. Now a client waits up to twice as long after each failure.
  question: Are clients served soon after the database is back?
  outcome: first-expectation
  choices:
    - Yes, within seconds
    - No, they keep failing
  reasons:
    Yes, within seconds: >-
      Longer waits spread the retries out, so the database can keep up. This is exponential backoff.
      The waits are also random (jitter), so clients don’t retry together.
