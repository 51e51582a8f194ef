experiment: raftkv/replace.yaml

browser:
  title: Replacing every server
  seconds: 14
  scenario: >-
    n1, n2 and n3 are the cluster, and three spare servers wait beside them. Each spare joins as a
    learner, catches up and gets a vote. Then an old server is removed. Partitions strike meanwhile.
  question: Will the responses that clients get stay consistent?
  outcome: first-expectation
  choices:
    - Yes, they stay consistent
    - No, they contradict each other
  reasons:
    Yes, they stay consistent: >-
      The membership changed by one server at a time. Every majority of the old members then shares
      a server with every majority of the new ones, so the two could never decide differently.
