experiment: split-brain/five.yaml

terminal:
  summary: a leader with one follower has no quorum among five
  question: >-
    A partition separates the leader and one follower from three other servers. Which side keeps
    serving?
  verdict: pass
  answer: >-
    The side with three. A quorum is a majority of all five servers, so two are too few, even if one
    of them is the leader.

browser:
  title: Split brain with five
  seed: 11 # This seed draws the two rooms on the left and on the right.
  scenario: >-
    At 3 s a network partition separates two rooms. The leader and one follower are in one room, and
    they agree on everything. The other three are left without a leader.
  question: Which side serves its clients during the partition?
  outcome: side-that-serves
  choices:
    - Both sides
    - Only the larger side
    - Only the smaller side
    - Neither side
  reasons:
    Only the larger side: >-
      A quorum is a majority of all five servers, not of the reachable ones. Two servers look like a
      working cluster, but it takes three, even if one of the two is the leader.
