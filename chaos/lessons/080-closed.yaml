experiment: cap/cart.yaml

terminal:
  summary: the same cart on a linearizable store
  question: >-
    This store refuses requests when it has no quorum. For whom is the shop closed, and for how
    long?
  verdict: fail
  answer: >-
    It is closed for all customers of the isolated server, until the partition heals. Each of their
    failed writes is a lost sale.

browser:
  title: A cart that is always consistent
  scenario: The same shop now uses the store that needs a quorum. From 3 s to 7 s n1 is isolated.
  question: On which side can customers shop during the partition?
  outcome: side-that-serves
  choices:
    - Both sides
    - Only the larger side
    - Only the smaller side
    - Neither side
  reasons:
    Only the larger side: >-
      Nobody saw a stale cart, but the shop was closed to the customers of the isolated server.
      Which of the two is worse is a business decision.
