/* Declares the examples that are embedded in the program. */
#ifndef SEVER_CHAOS_CLI_EMBED_H
#define SEVER_CHAOS_CLI_EMBED_H

#include "proxy/base/embed.h"

#define EMBED(symbol, path) EMBED_FILE(symbol, "examples/" path)

#endif
