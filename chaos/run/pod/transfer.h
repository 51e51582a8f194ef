/* Copies files through a stream, so that the image of a run's pod needs neither tar nor a shell.
 *
 * A record is the byte TRANSFER_MARK and a JSON object. If that is {"path", "size", "executable"},
 * the file's contents follow. Any other object is a message, which ends the transfer. */
#ifndef SEVER_CHAOS_RUN_POD_TRANSFER_H
#define SEVER_CHAOS_RUN_POD_TRANSFER_H

#include <stdio.h>

#include <jansson.h>

#include "proxy/base/error.h"

enum { TRANSFER_MARK = 0x1e }; /* Sever escapes this control character in all that it prints. */

/* Sends the regular files at or below `path`, which is relative to `directory`. */
[[nodiscard]]
int transfer_send_files(FILE *out, int directory, const char *path, struct error *error);
/* Takes the message's reference. Returns -EPIPE if anything could not be written. */
[[nodiscard]]
int transfer_send_message(FILE *out, json_t *message);
/* Creates the files below `directory`, and returns the message. It never replaces a file or writes
 * elsewhere, whatever the stream holds. Returns -EPIPE if the stream ends early. */
[[nodiscard]]
int transfer_receive(FILE *in, int directory, json_t **message, struct error *error);

#endif
