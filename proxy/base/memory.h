/* Wraps malloc, calloc, realloc and strdup so that they abort with a message when memory runs out.
 * Only the control plane may use them. Release their results with free. */
#ifndef SEVER_BASE_MEMORY_H
#define SEVER_BASE_MEMORY_H

#include <stddef.h>

/* Returns the block that another library has allocated, or aborts if it is NULL. */
void *memory_must(void *block);
void *memory_allocate(size_t size);
void *memory_allocate_zeroed(size_t count, size_t size);
void *memory_resize(void *block, size_t count, size_t size);
/* Returns a copy of the array, or NULL if count is 0. */
void *memory_copy(const void *array, size_t count, size_t size);
char *memory_copy_text(const char *text);

#endif
