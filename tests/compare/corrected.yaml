# These results of earlier releases were wrong, so `make compare-release` accepts a difference.
# A healthy system that stops passing never belongs here. Each entry has this form:
#
# - releases: [0123abcd]             # the commits that gave the wrong result
#   jobs: [simulated/017]            # the jobs, as the comparison names them
#   subject: minority stops *        # an expectation, "verdict", "time" or "member PATH"
#   defect: The isolated node answers reads for 3 s.
#
# A * in a job or a subject stands for any text. `defect` names the defect of the system under test
# that the release missed. For a test of the release, it says what the test demanded wrongly.

# These jobs still fail if they take twice the accepted time, because they are then stopped.
- releases: [60c6b88c]
  jobs: [healthy/sweep-*]
  subject: time
  defect: >-
    The release passed servers that leak connections or that never reconnect. The final tests that
    find them may take 15 s, and longer while a circuit breaker is open.
