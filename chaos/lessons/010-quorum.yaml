experiment: split-brain/three.yaml

terminal:
  summary: a network partition, and the side with a quorum keeps serving
  question: >-
    A partition isolates one of three servers, and both sides have clients. Which side keeps
    serving?
  verdict: pass
  answer: >-
    The side with two servers, because two of three are a majority (a quorum). The isolated server
    cannot know what they decide, so it refuses requests.

browser:
  title: Split brain with three
  scenario: >-
    Three servers keep copies of one number and have elected a leader. From 3 s to 8 s the leader’s
    links are cut, which is called a network partition. Each server has a busy client.
  question: Which side serves its clients during the partition?
  outcome: side-that-serves
  choices:
    - Both sides
    - Only the larger side
    - Only the smaller side
    - Neither side
  reasons:
    Only the larger side: >-
      Every decision needs more than half of all servers: a majority, or quorum. Two of three can
      elect a leader and continue. The third can’t know what they decide, so it refuses requests.
      Only one side can have a quorum, so there is no split brain, in which both decide.
