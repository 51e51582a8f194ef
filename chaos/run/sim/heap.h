/* Tunes malloc for a process that simulates one run and then exits. */
#ifndef SEVER_CHAOS_RUN_SIM_HEAP_H
#define SEVER_CHAOS_RUN_SIM_HEAP_H

/* Asks for transparent huge pages for the next allocations. A short run otherwise spends a sixth of
 * its time in page faults. This only affects speed, so it can't fail. */
void heap_use_huge_pages(void);

#endif
