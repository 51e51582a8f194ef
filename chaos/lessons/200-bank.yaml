experiment: cap/bank.yaml

terminal:
  summary: a consistent bank declines payments during a partition
  question: >-
    One of a bank's three servers is isolated. Which cash machines pay, and is all the money still
    there?
  verdict: pass
  answer: >-
    The machines on the majority side pay, and the isolated one declines. The total is the same at
    every moment.

browser:
  title: A careful bank
  workload: {keys: 5, rate: 6} # The page can show at most five accounts.
  scenario: Cash machines move money between five accounts. At 3 s one of the servers is isolated.
  question: On which side do machines work during the partition?
  outcome: side-that-serves
  choices:
    - Both sides
    - Only the larger side
    - Only the smaller side
    - Neither side
  reasons:
    Only the larger side: >-
      A server without a quorum can’t know the current balance, so it declines. No money is spent
      twice.
