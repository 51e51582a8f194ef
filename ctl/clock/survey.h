/* Inspects the nodes' clocks on this machine to find what was not reported to severd. */
#ifndef SEVER_CTL_CLOCK_SURVEY_H
#define SEVER_CTL_CLOCK_SURVEY_H

#include <jansson.h>

/* Adds "processes" to each of an array of clocks: those that were started under it. */
void clock_survey_processes(json_t *clocks);
/* After that: adds "measured_ns" to each that is shifted or has processes, and is on this
 * machine. */
void clock_survey_measure(json_t *clocks);

/* For that severctl starts itself under the clock, with this as its only argument. */
#define CLOCK_SURVEY_ARGUMENT "--measure-clock"
int clock_survey_main(void);

#endif
