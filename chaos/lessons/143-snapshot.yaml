experiment: raftkv/snapshot.yaml

browser:
  title: Sending a snapshot
  workload: {}
  scenario: >-
    A log can’t grow for ever, so each server saves its data in a snapshot and discards the entries
    before it. n3 is down from 2 s to 7 s. When it returns, the entries that it missed are gone.
  question: Will the responses that clients get stay consistent?
  outcome: first-expectation
  choices:
    - Yes, they stay consistent
    - No, they contradict each other
  reasons:
    Yes, they stay consistent: >-
      The leader sent its snapshot in several chunks, and then the entries that follow it. n3 let its
      client wait until it had caught up. Go back to 7 s and slow down to watch the transfer.
