/* Encodes Raft messages as MESSAGE frames. A frame omits `from` and `to`, because the connection
 * identifies both nodes. */
#ifndef RAFTKV_NODE_MESSAGE_H
#define RAFTKV_NODE_MESSAGE_H

#include "examples/common/frame.h"
#include "examples/raftkv/core/raft.h"

void message_write_frame(struct bytes *out, const struct raft_message *message);
/* Decodes a message and checks its terms and indexes, so that the core can trust them. Returns
 * NULL, or static text that describes the problem. Free *message with raft_message_release. */
const char *message_read_frame(const struct frame *frame, struct raft_message *message);

#endif
