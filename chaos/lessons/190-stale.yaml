experiment: cap/available.yaml

terminal:
  summary: the CAP theorem on an available store
  question: >-
    A store whose servers respond on their own is expected to stay both consistent and available
    during a partition. Which expectation fails?
  verdict: fail
  answer: >-
    Consistency fails. A client read a value that had been overwritten, because its server had not
    received the write. No store provides both during a partition.
