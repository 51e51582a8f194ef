/* Lists the steps of a timeline for people. */
#ifndef SEVER_CHAOS_CLI_STEP_LIST_H
#define SEVER_CHAOS_CLI_STEP_LIST_H

/* Prints the steps in groups, with a phrase for each. */
void step_list_print(void);

#endif
