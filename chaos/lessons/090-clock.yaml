experiment: apkv/clocks.yaml
arguments: [--clock, wall]

terminal:
  summary: a clock jumps back in a last-write-wins store
  question: >-
    The write with the latest timestamp wins, and a server's clock is set back by an hour. What
    happens to the next write?
  verdict: fail
  answer: >-
    It looks older than the stored value, so it is lost, although it was acknowledged. A logical
    clock never goes back: run the file without '--clock wall' to see that.

browser:
  title: A clock is set back
  seconds: 6
  workload: {keys: 1, rate: 4}
  scenario: >-
    In this store, the write with the latest timestamp wins. The network has no faults, but at 3 s
    the clock of n1 is set back by an hour.
  question: Does its client still read what it has just written?
  outcome: first-expectation
  choices:
    - Yes
    - No, it reads an older number
  reasons:
    No, it reads an older number: >-
      By that clock, each new write looks older than the stored value. The server acknowledges it
      and then discards it. A logical clock avoids this: it never goes back.
