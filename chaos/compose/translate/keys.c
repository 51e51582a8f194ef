/* Classifies every key of the Compose specification. */
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"

enum treatment { USED, IGNORED, REFUSED };

#define SERVICE "services.*"
#define PRIVILEGES "a service cannot have more privileges than a lab node"
#define SHARING "each node has its own namespaces, which it cannot share"
#define OUTSIDE "each run starts afresh, and uses nothing from outside the Compose file"
#define UNSUPPORTED "Sever does not support this"

/* The first row that matches applies. The keys below a used key are checked if they have rows. */
static const struct rule {
    const char *parents; /* In these paths, "*" stands for a name, and lists have no component. */
    enum treatment treatment;
    const char *keys;
    const char *values; /* Unless this is NULL, the row matches only these values. */
    const char *reason;
} rules[] = {
    {".", USED, .keys = "name version services networks volumes secrets configs"},
    {".", REFUSED, "models", .reason = UNSUPPORTED},
    {"services networks volumes secrets configs " SERVICE ".networks " SERVICE ".depends_on", USED,
     .keys = "*"},

    {SERVICE, USED,
     .keys = "build command configs container_name depends_on deploy entrypoint env_file "
             "environment expose extends extra_hosts group_add healthcheck hostname image init "
             "links networks ports profiles read_only restart scale secrets stop_signal tmpfs user "
             "volumes working_dir"},
    {SERVICE, USED, "pull_policy", .values = "always never missing if_not_present build"},
    {SERVICE, IGNORED, "network_mode", .values = "bridge default"},
    {SERVICE, IGNORED, "dns_search", .values = "."},
    {SERVICE, USED, "ipc cgroup", .values = "private shareable"},
    {SERVICE, IGNORED,
     .keys = "annotations attach blkio_config cap_drop cgroup_parent cpu_count cpu_percent "
             "cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset develop "
             "dns_opt domainname isolation label_file labels logging mac_address mem_limit "
             "mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj "
             "pids_limit platform pull_policy pull_refresh_after security_opt shm_size "
             "stop_grace_period storage_opt"},
    /* A node has these capabilities, or they only lift limits. */
    {SERVICE, IGNORED, "cap_add",
     .values = "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID IPC_LOCK KILL NET_ADMIN "
               "NET_BIND_SERVICE NET_BROADCAST NET_RAW SETGID SETPCAP SETUID SYS_CHROOT SYS_NICE "
               "SYS_RESOURCE"},
    {SERVICE, USED, .keys = "stdin_open sysctls tty ulimits"},
    {SERVICE ".sysctls", IGNORED, .keys = "net.core.somaxconn net.ipv4.tcp_max_syn_backlog"},
    {SERVICE ".sysctls", REFUSED, "*", .reason = "Sever does not set kernel parameters"},
    {SERVICE, REFUSED,
     "cap_add credential_spec device_cgroup_rules devices gpus privileged use_api_socket "
     "userns_mode",
     .reason = PRIVILEGES},
    {SERVICE, REFUSED, "runtime",
     .reason = "Sever starts services itself, without a container runtime"},
    {SERVICE, REFUSED, "cgroup ipc network_mode pid uts", .reason = SHARING},
    {SERVICE, REFUSED, "dns dns_search external_links models provider", .reason = OUTSIDE},
    {SERVICE, REFUSED, "post_start pre_stop", .reason = "Sever does not run lifecycle hooks"},
    {SERVICE, REFUSED, "volumes_from", .reason = "services can share only named volumes and paths"},

    {SERVICE ".build", USED, .keys = "args context dockerfile target"},
    {SERVICE ".build", IGNORED,
     .keys = "cache_from cache_to isolation labels network no_cache platforms provenance pull sbom "
             "shm_size tags ulimits"},
    {SERVICE ".build", REFUSED,
     "additional_contexts dockerfile_inline entitlements extra_hosts privileged secrets ssh",
     .reason = "Sever cannot build this image, but can use it after 'docker compose build'"},

    {SERVICE ".depends_on.*", USED, .keys = "required restart"},
    {SERVICE ".depends_on.*", USED, "condition",
     .values = "service_started service_healthy service_completed_successfully"},
    {SERVICE ".healthcheck", USED,
     .keys = "disable interval retries start_interval start_period test timeout"},

    {SERVICE ".deploy", USED, .keys = "replicas resources restart_policy"},
    {SERVICE ".deploy", USED, "mode", .values = "replicated global"},
    {SERVICE ".deploy", IGNORED,
     .keys = "endpoint_mode labels mode placement rollback_config update_config"},
    {SERVICE ".deploy.resources", IGNORED, .keys = "limits"},
    {SERVICE ".deploy.resources", USED, .keys = "reservations"},
    {SERVICE ".deploy.resources.reservations", IGNORED, .keys = "cpus generic_resources memory"},
    {SERVICE ".deploy.resources.reservations", REFUSED, "devices", .reason = PRIVILEGES},
    {SERVICE ".deploy.restart_policy", USED, .keys = "condition max_attempts"},
    {SERVICE ".deploy.restart_policy", IGNORED, .keys = "delay window"},

    {SERVICE ".networks.*", USED, .keys = "aliases ipv4_address"},
    {SERVICE ".networks.*", IGNORED, .keys = "driver_opts gw_priority mac_address priority"},
    {SERVICE ".networks.*", REFUSED, "interface_name ipv6_address link_local_ips",
     .reason = UNSUPPORTED},
    {SERVICE ".ports", USED, .keys = "app_protocol host_ip mode name protocol published target"},

    {SERVICE ".volumes", USED, .keys = "bind read_only source target volume"},
    {SERVICE ".volumes", USED, "type", .values = "bind tmpfs volume"},
    {SERVICE ".volumes", IGNORED, .keys = "consistency tmpfs"},
    {SERVICE ".volumes", REFUSED, "image type", .reason = UNSUPPORTED},
    {SERVICE ".volumes.bind", USED, .keys = "create_host_path"},
    {SERVICE ".volumes.bind", IGNORED, .keys = "propagation recursive selinux"},
    {SERVICE ".volumes.volume", IGNORED, .keys = "labels"},
    {SERVICE ".volumes.volume", REFUSED, "nocopy subpath", .reason = UNSUPPORTED},
    {SERVICE ".secrets " SERVICE ".configs", USED, .keys = "source target"},
    {SERVICE ".secrets " SERVICE ".configs", IGNORED, .keys = "gid mode uid"},

    {"networks.*", USED, .keys = "enable_ipv4 enable_ipv6 internal ipam name"},
    {"networks.*.ipam", USED, .keys = "config"},
    {"networks.*.ipam", USED, "driver", .values = "default"},
    {"networks.*.ipam", IGNORED, .keys = "driver options"},
    {"networks.*.ipam.config", USED, .keys = "subnet"},
    {"networks.*.ipam.config", IGNORED, .keys = "aux_addresses gateway ip_range"},
    {"networks.*", USED, "driver", .values = "bridge"},
    {"networks.*", REFUSED, "driver", "host none null", SHARING},
    {"networks.*", IGNORED, .keys = "attachable driver driver_opts external labels"},
    {"volumes.*", USED, "driver", .values = "local"},
    {"volumes.*", USED, .keys = "driver_opts external"},
    {"volumes.*.driver_opts", USED, "type", .values = "tmpfs"},
    {"volumes.*.driver_opts", USED, "device", .values = "tmpfs none"},
    {"volumes.*.driver_opts", IGNORED, .keys = "o"},
    {"volumes.*.driver_opts", REFUSED, "*", .reason = OUTSIDE},
    {"secrets.* configs.*", USED, .keys = "content environment file"},
    {"volumes.* secrets.* configs.*", USED, .keys = "name"},
    {"volumes.* secrets.* configs.*", IGNORED, .keys = "labels"},
    {"volumes.* secrets.* configs.*", REFUSED, "driver driver_opts external template_driver",
     .reason = OUTSIDE},
};
enum { RULES = sizeof(rules) / sizeof(rules[0]) };

static bool has_values(const json_t *value, const char *values)
{
    const char *text = json_text(value);
    for (size_t i = 0; i < json_array_size(value); i++)
        if (!has_values(json_array_get(value, i), values))
            return false;
    return json_is_array(value) ||
           compose_is_among(text + (strncmp(text, "CAP_", 4) ? 0 : 4), values);
}

static bool matches_any_key(const struct rule *rule)
{
    return strcmp(rule->keys, "*") == 0;
}

/* Returns NULL if there is nothing to check. */
static const struct rule *find_rule(const char *parent, const char *key, const json_t *value)
{
    static const struct rule unknown = {.treatment = REFUSED,
                                        .reason = "Sever does not know this key or its value"};
    bool is_checked = false;
    for (const struct rule *rule = rules; rule < rules + RULES; rule++) {
        if (!compose_is_among(*parent ? parent : ".", rule->parents))
            continue;
        is_checked = true;
        if ((matches_any_key(rule) || compose_is_among(key, rule->keys)) &&
            (!rule->values || has_values(value, rule->values)))
            return rule;
    }
    return is_checked && strncmp(key, "x-", 2) != 0 ? &unknown : NULL;
}

static bool is_set(const json_t *value)
{
    return json_is_true(value) || json_is_number(value) || json_string_length(value) ||
           json_array_size(value) || json_object_size(value);
}

struct entry { /* such as "volumes" and "data", as far as they are known */
    const char *kind, *name;
};

/* `pattern` is the path of the value as the table spells it, and `place` has the real names. */
static void check(struct translation *all, json_t *parent, const char *pattern, const char *place,
                  struct entry entry)
{
    const char *key, *dot = *pattern ? "." : "";
    json_t *value;
    for (size_t i = 0; i < json_array_size(parent); i++)
        check(all, json_array_get(parent, i), pattern, place, entry);
    json_object_foreach(parent, key, value)
    {
        const struct rule *rule = is_set(value) ? find_rule(pattern, key, value) : NULL;
        struct text inner = {0}, here = {0};
        struct entry own = {entry.kind ?: key, entry.kind ? entry.name ?: key : NULL};
        if (!rule)
            continue;
        text_append(&here, "%s%s%s", place, dot, key);
        text_append(&inner, "%s%s%s", pattern, dot,
                    rule->treatment == USED && matches_any_key(rule) ? "*" : key);
        size_t prefix = strncmp(pattern, SERVICE, strlen(SERVICE)) ? 0 : strlen(SERVICE ".");
        if (rule->treatment == USED)
            check(all, value, text_get(&inner), text_get(&here), own);
        else if (rule->treatment == IGNORED)
            compose_ignore(all, text_get(&inner) + prefix);
        else
            compose_refuse_at(all, own.kind, own.name, text_get(&here), rule->reason,
                              "remove the key, or start the stack yourself and use 'adopt'");
        text_free(&inner);
        text_free(&here);
    }
}

void compose_check_keys(struct translation *all)
{
    check(all, all->model, "", "", (struct entry){0});
}
