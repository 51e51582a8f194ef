/* This pure module chooses the ports on which to try a client's commands. A port for peers may hang
 * or crash on a client's request, so the search sends as few to such ports as it can. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_PORT_SEARCH_H
#define SEVER_CHAOS_CALIBRATION_MODEL_PORT_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PORT_SEARCH_MAX = 64 };

/* Later entries are better evidence of a client port. */
enum port_evidence {
    PORT_UNTRIED,
    PORT_FOREIGN,  /* It has another protocol, or does not know the URL. */
    PORT_FAILS,    /* The command has failed or timed out. */
    PORT_RESPONDS, /* The server has responded, perhaps with a refusal. */
    PORT_SERVES,   /* It has stored or returned a value. */
};

struct port_candidate {
    uint16_t number;
    bool has_connections; /* It had some before any client ran, so it is probably for peers. */
    bool is_open;         /* A server was listening on it at the latest look. */
    bool is_on_localhost; /* It is on 127.0.0.1, although its node has another address. */
    enum port_evidence evidence;
    unsigned last_attempt; /* The attempts on a node are counted from 1. */
};

struct port_search { /* the ports of one node */
    struct port_candidate ports[PORT_SEARCH_MAX];
    size_t count, current;
};

/* Adds a port, unless the search has it or is full. */
void port_search_add(struct port_search *search, uint16_t number, bool has_connections);
/* Removes a port that has not been tried yet, if the search has it. */
void port_search_remove(struct port_search *search, uint16_t number);
/* Returns the index of the port, or the count if the search lacks it. */
size_t port_search_find(const struct port_search *search, uint16_t number);
/* Nodes usually number their ports alike. Returns the index of the port that corresponds to the
 * current one of `known`, or the count if none does. */
size_t port_search_find_counterpart(const struct port_search *search,
                                    const struct port_search *known);
/* Selects the port for the next attempt, while no node is known to serve. */
void port_search_advance(struct port_search *search, uint64_t elapsed_ns);
/* `known` is a node whose current port serves. This returns true and selects the best port, or
 * returns false and selects one that must be tried first. */
bool port_search_settle(struct port_search *search, const struct port_search *known);
/* Returns whether a settled node evidently has no port for clients. */
bool port_search_has_failed(const struct port_search *search, const struct port_search *known);

#endif
