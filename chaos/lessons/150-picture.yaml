experiment: clients/cache.yaml

terminal:
  summary: stale reads from a cache with a time to live (needs python3)
  files: [clients/cache.py, clients/driver.py]
  question: Caches keep each value for 2 s. For how long can a user see the old picture?
  verdict: fail
  answer: >-
    For almost the whole time to live. This is bounded staleness, and you can test it: change 'at
    most 1s' to 'at most 3s' and run the file again.
