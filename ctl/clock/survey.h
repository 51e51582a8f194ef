/* Inspects the nodes' clocks on this machine to find what was not reported to severd. */
#ifndef SEVER_CTL_CLOCK_SURVEY_H
#define SEVER_CTL_CLOCK_SURVEY_H

#include <jansson.h>

/* Adds to each clock of the array the "processes" that were started with it. */
void clock_survey_processes(json_t *clocks);
/* Adds "measured_ns" to each local clock that is skewed or has processes. Call
 * clock_survey_processes first. */
void clock_survey_measure(json_t *clocks);

/* To measure a clock, severctl runs itself with that clock and this single argument. */
#define CLOCK_SURVEY_ARGUMENT "--measure-clock"
int clock_survey_main(void);

#endif
