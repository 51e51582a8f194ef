/* Declares the files that `sever init` writes. The examples are embedded from the source tree. */
#ifndef SEVER_CHAOS_INIT_FILES_H
#define SEVER_CHAOS_INIT_FILES_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"

enum { INIT_FILES_MAX = 6 };

struct init_file {
    const char *name; /* NULL ends a list of files. */
    const char *content;
    bool executable;
};

struct init_system {
    const char *name, *what;
    struct init_file files[INIT_FILES_MAX]; /* The experiment comes first. */
};

/* A template of a client, for a system that has no example. */
struct init_client {
    const char *name, *what;
    const char *lines;        /* The YAML below `client:`, with "@PORT@" for the port. */
    unsigned usual_port;      /* The port to write if the command line names none. */
    struct init_file program; /* Its name is NULL if the client needs no file. */
};

/* Creates the file in an open directory. Fails if the name exists. */
[[nodiscard]]
int init_write_file(int directory_fd, const struct init_file *file, struct error *error);

extern const struct init_file init_schema; /* The JSON Schema of experiments, for editors. */
extern const struct init_system init_systems[];
extern const size_t init_system_count;
extern const struct init_client init_clients[]; /* The default comes first. */
extern const size_t init_client_count;

#endif
