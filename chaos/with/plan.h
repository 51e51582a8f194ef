/* The plan of `sever with` holds the services and the faults that its options describe. */
#ifndef SEVER_CHAOS_WITH_PLAN_H
#define SEVER_CHAOS_WITH_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "chaos/experiment/step/step.h"
#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

#define WITH_APP "app"     /* the node in which the command runs */
#define WITH_DNS "dns"     /* the node that stands for the name servers, if a fault aims at it */
#define WITH_OTHER "other" /* the service that --all adds for every other destination */
enum { WITH_SERVICES_MAX = 16, WITH_FAULTS_MAX = 64 };

enum with_network { WITH_AUTO, WITH_LAB, WITH_ROUTES };

struct with_service {
    char name[RULESET_NAME_MAX]; /* the name of its node and route */
    uint16_t port;               /* the local port that the command uses, or 0 if it has none yet */
    char host[ADDRESS_NAME_MAX]; /* the upstream, with brackets around an IPv6 address */
    uint16_t upstream_port;
    bool is_udp;
};

struct with_fault {
    char *text;                     /* the option as it was written, such as "--cut 3s@2s" */
    json_t *body;                   /* the body of POST /v1/faults, or NULL for a cut or clock */
    json_t *table;                  /* the body of POST /v1/tables, if the fault needs one */
    char service[RULESET_NAME_MAX]; /* "" means every service */
    enum ruleset_direction direction;
    uint64_t at_ns, for_ns; /* A for_ns of 0 means that it lasts until the command ends. */
    bool is_clock;
    struct clock_rule clock;
    struct experiment_programs except; /* These programs may keep the true time. */
};

struct with_plan {
    struct with_service services[WITH_SERVICES_MAX];
    size_t service_count;
    struct with_fault faults[WITH_FAULTS_MAX];
    size_t fault_count;
    bool has_dns, has_clock, is_random, covers_all;
    /* If an attempt to connect gets no answer, neither does one over the other IP version. */
    bool silences_fallbacks;
    unsigned random_kinds; /* Bit k allows the nemesis the kind k. */
    bool needs_every_kind; /* The user has listed them, so each must have an effect. */
    uint64_t seed;
    enum with_network network;
};

/* Reads [NAME=]PORT[:HOST:PORT][/udp], or NAME[/udp]. Returns 0 or -EINVAL. */
[[nodiscard]]
int with_plan_add_service(struct with_plan *plan, const char *text, struct error *error);
/* Reads [TARGET,]VALUE,...[,FOR@AT] after all ports have been added. `verb` is the severctl command
 * of a fault, such as "cut". Returns 0 or -errno, with the option as the error's place. */
[[nodiscard]]
int with_plan_add_fault(struct with_plan *plan, const char *verb, const char *text,
                        struct error *error);
/* Reads "random", "all" or KIND,... Returns 0 or -EINVAL. */
[[nodiscard]]
int with_plan_set_nemesis(struct with_plan *plan, const char *text, struct error *error);
void with_plan_free(struct with_plan *plan);

#endif
