experiment: raftkv/power-loss.yaml
arguments: [--bug, ack-before-fsync]

terminal:
  summary: acknowledged is not the same as durable (needs FUSE)
  question: >-
    A majority has written each element to its log file before the client gets a response. Are all
    acknowledged elements still there after the power loss?
  verdict: fail
  answer: >-
    No. The writes since the last fsync were only in the page cache, which is memory. All three
    servers lost theirs at the same moment, so no copy was left.

browser:
  title: Acknowledged is not durable
  seconds: 6
  scenario: >-
    These servers acknowledge a write as soon as a majority has written it to a file. To be faster,
    they call fsync only every two minutes. At 2 s all three lose power, and then they restart.
  question: Are all acknowledged writes still there afterwards?
  outcome: first-expectation
  choices:
    - Yes, all of them
    - No, some are lost
  reasons:
    Yes, all of them: >-
      Each acknowledged write was on a disk, or in the memory of a machine that kept its power.
    No, some are lost: >-
      Until fsync, a write is only in the operating system's memory. That memory survives the crash
      of a process, but not a power loss. All three copies were lost at the same moment.
