/* WASI's C library lacks qsort_r, so this header is included in every file compiled for it. */
#ifndef SEVER_CHAOS_WEB_WASM_SORT_H
#define SEVER_CHAOS_WEB_WASM_SORT_H

#include <stddef.h>

#ifdef __wasi__
void qsort_r(void *base, size_t count, size_t size,
             int (*compare)(const void *, const void *, void *), void *context);
#endif

#endif
