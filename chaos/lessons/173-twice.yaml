experiment: storm/twice.yaml

terminal:
  summary: a retried increment is counted twice
  question: >-
    A database freezes for a moment. Its clients time out, back off, and send their increments
    again. Is the counter correct afterwards?
  verdict: fail
  answer: >-
    No, it is too high. The requests that timed out were applied after all, and so were their
    retries. The lesson 'once' has the same pause with safe retries.

browser:
  title: A retry counts twice
  seconds: 6
  workload: {}
  scenario: >-
    Clients add likes to a counter. From 2 s to 3.5 s the database is frozen. A client whose request
    times out backs off, and then sends it again.
  question: What is the total afterwards?
  outcome: first-expectation
  choices:
    - It is exact
    - It is too high
  reasons:
    It is too high: >-
      A timeout does not mean that a request failed. The first copies were only waiting, and the
      database applied them together with the retries.
