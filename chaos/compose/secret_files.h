/* Reads the files of a Compose file's secrets, so that the translation can have them masked. */
#ifndef SEVER_CHAOS_COMPOSE_SECRET_FILES_H
#define SEVER_CHAOS_COMPOSE_SECRET_FILES_H

#include <jansson.h>

/* Sets the field COMPOSE_CONTENT of each secret in the model whose file is readable text. */
void compose_read_secret_files(json_t *model);

#endif
