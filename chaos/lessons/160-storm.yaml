experiment: storm/storm.yaml

terminal:
  summary: a retry storm keeps a restarted database down
  question: >-
    A database crashes, and a thousand clients retry every second. How many are served after it
    restarts?
  verdict: fail
  answer: >-
    A few at first, and soon none. The queue grows until every request times out before its turn.
    The lesson 'backoff' has the same crash with better clients.

browser:
  title: A retry storm
  seconds: 16
  workload: {}
  scenario: >-
    A database can serve 300 requests per second and receives 150. From 3 s to 8 s it is down. Each
    of its thousand clients retries a failed request every second.
  question: Are clients served soon after the database is back?
  outcome: first-expectation
  choices:
    - Yes, within seconds
    - No, they keep failing
  reasons:
    No, they keep failing: >-
      The retries exceed its capacity. Its queue grows until it works only on requests that have
      already timed out. An overload that sustains itself is called a metastable failure.
