/* Says whether this processor has virtual time, whose kernel exists only for x86-64. */
#ifndef SEVER_BASE_PLATFORM_H
#define SEVER_BASE_PLATFORM_H

/* IF_VIRTUAL_TIME("...") is a part of a message that recommends virtual time. It is an empty string
 * on a processor where that advice cannot be followed. */
#ifdef __x86_64__
#define PLATFORM_HAS_VIRTUAL_TIME 1
#define IF_VIRTUAL_TIME(advice) advice
#else
#define PLATFORM_HAS_VIRTUAL_TIME 0
#define IF_VIRTUAL_TIME(advice) ""
#endif

#endif
