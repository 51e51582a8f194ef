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
