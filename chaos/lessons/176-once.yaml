experiment: storm/once.yaml

terminal:
  summary: the same retries count once in a client session
  question: >-
    A database freezes, and its clients send their increments again. Each write has a number, which
    its retry repeats. Is the counter correct afterwards?
  verdict: pass
  answer: >-
    Yes. The database recognizes a number that it has already applied, and returns the stored
    response instead of counting again.

browser:
  title: Exactly once
  seconds: 6
  workload: {}
  scenario: >-
    The database freezes again. Now each client numbers its writes, and a retry has the same number
    as the original.
  question: What is the total afterwards?
  outcome: first-expectation
  choices:
    - It is exact
    - It is too high
  reasons:
    It is exact: >-
      The database remembers each client’s last number and its response, so a retry changes nothing.
      This is a client session. Web services call the number an idempotency key.
