experiment: raftkv/lease.yaml
arguments: [--lease-reads, 10%]

browser:
  title: A leader trusts its clock
  seconds: 5
  workload: {}
  scenario: >-
    Followers promise not to replace the leader for 300 ms after they hear from it. With this
    promise, called a lease, it serves reads without asking them. At 1 s its clock slows to a fifth
    of real speed, and at 2 s it is isolated.
  question: Will the responses that clients get stay consistent?
  outcome: first-expectation
  choices:
    - Yes, they stay consistent
    - No, they contradict each other
  reasons:
    No, they contradict each other: >-
      By the slow clock, the lease was still valid when the others already had a new leader and new
      writes. So the old leader returned a stale value. Confirming each read with a quorum would not
      depend on clocks.
