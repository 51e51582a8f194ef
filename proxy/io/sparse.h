/* Allocates large, mostly unused tables, which are zeroed and whose pages cost nothing until first
 * use. calloc does not promise that, and ThreadSanitizer's calloc writes every byte. */
#ifndef SEVER_IO_SPARSE_H
#define SEVER_IO_SPARSE_H

#include <stddef.h>

/* Returns NULL if there is no memory, like calloc. */
void *sparse_allocate(size_t count, size_t size);
void sparse_free(void *table); /* Accepts NULL. */

#endif
