/* The input is a line with an argument of `severctl adopt`, followed by a container runtime's
 * response. Each must give an error, or targets whose names are valid in a ruleset and in the next
 * request. No runtime is contacted. */
#include "tests/fuzz/fuzz.h"

#include "proxy/adopt/target.h"
#include "proxy/fault/ruleset_text.h"

static struct targets targets;

static void check_targets(int code)
{
    fuzz_is_read(code);
    require(targets.count <= TARGETS_MAX);
    targets.idle[0] = '\0';
    while (targets.count > 0) {
        const struct target *target = &targets.list[--targets.count];
        require(ruleset_text_is_node_name(target->node, strlen(target->node)));
        require(target->what[0] && ruleset_text_is_printable(target->what, strlen(target->what)));
        require(target->kind != TARGET_CONTAINER || !strpbrk(target->what, " /?#%"));
        require((target->kind == TARGET_PATH) == (target->what[0] == '/'));
    }
}

static void try_word(const char *word)
{
    setenv("DOCKER_HOST", "none", 1);
    setenv("CONTAINER_HOST", "none", 1);
    require(runtimes_find().count == 0);
    json_t *words = json_pack("[o]", json_string_nocheck(word));
    int code = targets_resolve(&targets, words, -1, &fuzz_error);
    require(targets.count == (code == 0));
    check_targets(code);
    json_decref(words);
}

static void try_answer(json_t *answer, const char *word)
{
    char id[TARGET_ID_MAX];
    pid_t pid;
    check_targets(targets_choose(&targets, "engine", answer, "", word, &fuzz_error));
    check_targets(targets_choose(&targets, "engine", answer, "n", word, &fuzz_error));
    static struct target_ports ports;
    target_read_ports(answer, &ports);
    require(ports.count <= TARGET_PORTS_MAX);
    require(target_network_mode(answer) != NULL);
    if (target_read_state(answer, word, id, &pid) == 0)
        require(pid >= 0 && strspn(id, "0123456789abcdef") == TARGET_ID_MAX - 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct runtime_call call = {0};
    json_t *answer = NULL;
    char *word = fuzz_take_line(&bytes, &size);
    try_word(word);
    text_append_bytes(&call.response, bytes, size);
    if (fuzz_is_read(runtime_read_http(&call, &answer, &fuzz_error)))
        try_answer(answer, word);
    json_decref(answer);
    text_free(&call.response);
    free(word);
    return 0;
}
