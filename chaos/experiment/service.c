#include "chaos/experiment/service.h"

#include <ctype.h>
#include <string.h>

#include "chaos/experiment/reader.h"

#define DIGITS "0123456789"

static const char *const job_stems[] = {"bootstrap", "creat",     "flyway", "init",  "liquibase",
                                        "migrat",    "provision", "seed",   "setup", NULL};
static const char *const worker_stems[] = {"celery", "clock",  "consumer",  "cron",
                                           "job",    "resque", "scheduler", "sidekiq",
                                           "watch",  "worker", NULL};
static const char *const server_stems[] = {"caddy",  "etcd",  "haproxy",  "memcached", "mongod",
                                           "mysqld", "nginx", "postgres", "serve",     NULL};

/* Returns whether a word of the text begins with one of the stems. An option such as --workers does
 * not count. */
static bool has_stem(const char *text, const char *const *stems)
{
    for (const char *at = text; *at; at++) {
        bool begins_word = at == text || !isalnum((unsigned char)at[-1]);
        bool is_option = at - text >= 3 && strncmp(at - 3, " --", 3) == 0;
        if (!begins_word || is_option)
            continue;
        for (const char *const *stem = stems; *stem; stem++)
            if (strncmp(at, *stem, strlen(*stem)) == 0)
                return true;
    }
    return false;
}

bool service_is_named_like_job(const char *name)
{
    return has_stem(name, job_stems);
}

/* The label may end in a number, as web-2 does. */
static bool is_named_like_server(const char *label)
{
    static const char *const names[] = {"api", "server", "web"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        size_t length = strlen(names[i]);
        if (strncmp(label, names[i], length) == 0)
            return !label[length + strspn(label + length, DIGITS "-_.")];
    }
    return false;
}

static bool has_variable(const char *command, const char *variable)
{
    for (const char *at = command; (at = strstr(at, variable));) {
        at += strlen(variable);
        if (!isalnum((unsigned char)*at) && *at != '_')
            return true;
    }
    return false;
}

bool service_uses_port(const char *command)
{
    return has_variable(command, "$PORT") || has_variable(command, "${PORT");
}

enum service_kind service_guess_kind(const char *label, const char *command)
{
    /* foreman stops all lines when one exits, so its users keep a job alive in these ways. */
    bool never_exits = strstr(command, "sleep inf") || strstr(command, "tail -f /dev/null");
    enum service_kind job = never_exits ? SERVICE_UNKNOWN : SERVICE_JOB;
    if (strcmp(label, SERVICE_RELEASE_LABEL) == 0)
        return job;
    if (service_uses_port(command) || is_named_like_server(label))
        return SERVICE_SERVER;
    if (has_stem(label, worker_stems))
        return SERVICE_WORKER;
    if (service_is_named_like_job(label))
        return job;
    if (has_stem(command, worker_stems) && !service_may_listen(command))
        return SERVICE_WORKER;
    return SERVICE_UNKNOWN;
}

bool service_may_listen(const char *command)
{
    for (const char *at = command; (at = strpbrk(at, DIGITS));) {
        size_t digits = strspn(at, DIGITS);
        if (digits == 4 || digits == 5)
            return true;
        at += digits;
    }
    return has_stem(command, server_stems);
}

/* The lab's own nodes are called gateway, client-1, client-2 and so on. */
bool service_name_is_taken(const char *name)
{
    const char *number = strncmp(name, "client-", 7) == 0 ? name + 7 : "";
    bool is_client = *number && !number[strspn(number, DIGITS)];
    return is_client || reader_is_reserved(name) || strcmp(name, "gateway") == 0;
}
