/* Reads as much of a Dockerfile as `sever init` needs to recognize a store. */
#ifndef SEVER_CHAOS_CLI_DOCKERFILE_H
#define SEVER_CHAOS_CLI_DOCKERFILE_H

/* Returns the image on which the stage `target`, or else the last stage, is based. Returns NULL if
 * there is none, or if the stage has a command of its own, which may be another program. Variables
 * are not substituted. The caller frees the result. */
char *dockerfile_find_base(const char *text, const char *target);

#endif
