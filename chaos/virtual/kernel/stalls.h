/* Defines how programs in a guest control thread stalls: prctl(SEVER_STALLS_PRCTL, call, ...). This
 * header is an interface that both Sever and the kernel include, and it may be used under the
 * licence of either. */
#ifndef SEVER_VIRTUAL_KERNEL_STALLS_H
#define SEVER_VIRTUAL_KERNEL_STALLS_H

enum { SEVER_STALLS_PRCTL = 0x53455653 };
enum sever_stalls_call {
    /* The arguments are a seed, whether rare calls stall, and N if one in N of all calls does. It
     * returns the number of stalls so far. */
    SEVER_STALLS_SET,
    SEVER_STALLS_JOIN, /* From now on, the caller and its descendants may stall. */
    /* The argument says whether stalls are short from now on, which also ends the present ones. It
     * returns 1. */
    SEVER_STALLS_SHORTEN,
};

#endif
