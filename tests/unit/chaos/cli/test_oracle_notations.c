/* Tiny random histories, each written in every notation, and again with a defect.
 *
 * A history comes from a correct store, so it must not fail, unless one result has been replaced
 * with a value that nobody wrote; then it must. The verdict and the counts must be the same in all
 * notations, and a malformed file must be refused. SEVER_ORACLE_HISTORIES sets the number of
 * histories; the number of a history is its seed. */
#include "tests/unit/chaos/cli/lib_check.h"

#include <stdlib.h>

#include "proxy/base/random.h"

enum kind { REGISTER, COUNTER, SET, QUEUE, BANK, LISTS, STRINGS, KINDS };
enum notation { EDN, EDN_VECTOR, JSON_LINES, JSON_LIST, TEXT, PRINT_LOG, UTIL_LOG, NOTATIONS };
enum defect {
    NONE,
    UNKNOWN_TYPE,
    UNKNOWN_FUNCTION,
    NO_INVOCATION,
    REPEATED_EVENT,
    OTHER_KEY,
    TRUNCATED,
    TRAILING_TEXT,
    DUPLICATE_FIELD, /* This defect and the following ones need maps. */
    UNKNOWN_FIELD,
    TIME_REVERSED,
    DEFECTS
};
enum { PROCESSES = 3, OPERATIONS = 8, UNWRITTEN = 999, NEMESIS = -1 };

/* In a value, '_' separates elements, '=' follows a map's key, '~' is nil, and <a> is a keyword. */
struct step {
    int process, key;
    const char *type, *function;
    char value[96];
};

struct store { /* One for each key. */
    int number, elements[OPERATIONS + 1], count, head;
};

struct sample {
    struct random_stream random;
    enum kind kind;
    bool keyed, quoted, planted;
    struct store stores[2];
    struct step steps[3 * OPERATIONS + 8];
    int count, serial;
    size_t total, failed, nemesis;
};

static int draw(struct sample *sample, int bound)
{
    return (int)random_below(random_next(&sample->random), (uint64_t)bound);
}

/* ---- A correct store ------------------------------------------------------------------------- */

static void append_value(const struct sample *sample, int value, struct text *out)
{
    bool quoted = sample->quoted && sample->kind != COUNTER;
    text_append(out,
                value == 0 && sample->kind != COUNTER ? "~"
                : quoted                              ? "\"v%d\""
                                                      : "%d",
                value);
}

static void write_change(struct sample *sample, struct store *store, bool happens, struct text *out)
{
    int value = sample->kind == COUNTER    ? draw(sample, 7) - 3
                : sample->kind == REGISTER ? draw(sample, 3)
                                           : ++sample->serial;
    if (sample->kind == BANK)
        text_append(out, "{<from>=0_<to>=1_<amount>=%d}", value);
    else if (sample->kind == STRINGS)
        text_append(out, "\"%d.\"", value);
    else if (sample->kind == LISTS)
        text_append(out, "[[<append>_<x>_%d]]", value);
    else
        append_value(sample, value, out);
    if (!happens)
        return;
    store->number = value + (sample->kind == REGISTER ? 0 : store->number);
    store->elements[store->count++] = value;
}

static void write_result(struct sample *sample, struct store *store, bool plants, struct text *out)
{
    enum kind kind = sample->kind;
    if (kind == REGISTER || kind == COUNTER) {
        append_value(sample, plants ? UNWRITTEN : store->number, out);
    } else if (kind == BANK) {
        text_append(out, "{\"0\"=%d_\"1\"=%d}", 100 - store->number,
                    plants ? -UNWRITTEN : store->number);
    } else {
        text_append(out, "%s", kind == STRINGS ? "\"" : kind == LISTS ? "[[<r>_<x>_[" : "[");
        store->elements[store->count] = UNWRITTEN;
        for (int i = store->head; i < store->count + plants; i++) {
            text_append(out, "%s", i > store->head && kind != STRINGS ? "_" : "");
            if (kind == STRINGS || kind == LISTS)
                text_append(out, kind == LISTS ? "%d" : "%d.", store->elements[i]);
            else
                append_value(sample, store->elements[i], out);
        }
        text_append(out, "%s", kind == STRINGS ? "\"" : kind == LISTS ? "]]]" : "]");
        store->head = kind == QUEUE ? store->count : 0;
    }
}

/* The operation takes effect when it is invoked. Its completion is left in *end. */
static void invoke(struct sample *sample, int process, struct step *end)
{
    static const char *const functions[KINDS][2] = {
        {"write", "read"},    {"add", "read"}, {"add", "read"},  {"enqueue", "drain"},
        {"transfer", "read"}, {"txn", "txn"},  {"append", "get"}};
    static const char *const types[] = {"ok", "ok", "ok", "ok", "fail", "info"};
    /* Without an addition, a counter could not be told from a register. */
    bool reads = draw(sample, 2) && (sample->kind != COUNTER || sample->total > 0);
    struct text value = {0};
    *end = (struct step){process, draw(sample, 1 + sample->keyed), types[draw(sample, 6)],
                         functions[sample->kind][reads], ""};
    bool ok = end->type[0] == 'o', plants = reads && ok && draw(sample, 8) == 0;
    struct store *store = &sample->stores[end->key];
    const char *question = sample->kind == LISTS ? "[[<r>_<x>_~]]" : "~";
    if (!reads)
        write_change(sample, store, ok || (end->type[0] == 'i' && draw(sample, 2)), &value);
    else if (ok)
        write_result(sample, store, plants, &value);
    else
        text_append(&value, "%s", question);
    snprintf(end->value, sizeof(end->value), "%s", text_get(&value));
    text_free(&value);
    struct step *begin = &sample->steps[sample->count++];
    *begin = *end;
    begin->type = "invoke";
    if (reads)
        snprintf(begin->value, sizeof(begin->value), "%s", question);
    sample->planted |= plants;
    sample->total++;
    sample->failed += end->type[0] == 'f';
}

static void generate(uint64_t seed, struct sample *sample)
{
    struct step pending[PROCESSES] = {0};
    *sample = (struct sample){.random.key = seed, .kind = (enum kind)(seed % KINDS)};
    sample->keyed = draw(sample, 2);
    sample->quoted = draw(sample, 2);
    for (int left = 2 + draw(sample, OPERATIONS - 1), open = 0; left + open > 0;) {
        int process = draw(sample, PROCESSES);
        if (pending[process].type) {
            sample->steps[sample->count++] = pending[process];
            pending[process].type = NULL;
            open--;
        } else if (left > 0) {
            invoke(sample, process, &pending[process]);
            left--;
            open++;
            if (draw(sample, 8) > 0)
                continue;
            sample->steps[sample->count++] = (struct step){NEMESIS, 0, "info", "start", "~"};
            sample->nemesis++;
            sample->total++;
        }
    }
}

/* ---- Notations ------------------------------------------------------------------------------- */

static void expand(const char *pattern, bool json, struct text *out)
{
    static const char marks[] = "_=~<>";
    static const char *const meanings[2][5] = {{" ", " ", "nil", ":", ""},
                                               {",", ":", "null", "\"", "\""}};
    for (; *pattern; pattern++) {
        const char *mark = strchr(marks, *pattern);
        if (mark)
            text_append(out, "%s", meanings[json][mark - marks]);
        else
            text_append_bytes(out, pattern, 1);
    }
}

static void write_step(const struct sample *sample, struct step step, int index,
                       enum notation notation, enum defect defect, struct text *out)
{
    static const char *const prefixes[NOTATIONS] = {
        [EDN_VECTOR] = "#jepsen.history.Op",
        [PRINT_LOG] = "INFO [main] jepsen.core: Ready\nINFO\t[jepsen worker] jepsen.print: ",
        [UTIL_LOG] = "INFO  jepsen.util - "};
    bool keyed = sample->keyed && step.process != NEMESIS;
    bool key_field = keyed && (notation == EDN_VECTOR || notation == JSON_LINES);
    char process[16] = "<nemesis>", value[128];
    struct text pattern = {0};
    step.type = defect == UNKNOWN_TYPE ? "maybe" : step.type;
    step.function = defect == UNKNOWN_FUNCTION ? "frobnicate" : step.function;
    step.key += defect == OTHER_KEY ? 5 : 0;
    if (step.process != NEMESIS)
        snprintf(process, sizeof(process), notation == JSON_LINES ? "\"%d\"" : "%d", step.process);
    if (keyed && !key_field)
        snprintf(value, sizeof(value), "[%d_%s]", step.key, step.value);
    else
        snprintf(value, sizeof(value), "%s", step.value);
    text_append(out, "%s", prefixes[notation] ? prefixes[notation] : "");
    if (notation >= TEXT) {
        text_append(&pattern, "%s\t<%s>\t<%s>\t%s", process, step.type, step.function, value);
    } else {
        text_append(&pattern, "{<index>=%d_<time>=%d_<type>=<%s>_<process>=%s_<node>=%d_", index,
                    defect == TIME_REVERSED ? 0 : 10 + index, step.type, process, index % 3);
        if (key_field)
            text_append(&pattern, "<key>=%d_", step.key);
        text_append(&pattern, "%s<f>=<%s>_<value>=%s}",
                    defect == DUPLICATE_FIELD ? "<value>=1_"
                    : defect == UNKNOWN_FIELD ? "<table>=2_"
                                              : "",
                    step.function, value);
    }
    expand(text_get(&pattern), notation == JSON_LINES || notation == JSON_LIST, out);
    text_free(&pattern);
}

/* Picks an event of a client that the defect can be applied to. */
static int pick_step(struct sample *sample, enum defect defect)
{
    for (;;) {
        int index = draw(sample, sample->count);
        bool invokes = strcmp(sample->steps[index].type, "invoke") == 0;
        if (sample->steps[index].process != NEMESIS &&
            (defect == NO_INVOCATION || defect == UNKNOWN_FIELD ? invokes
             : defect == OTHER_KEY || defect == TIME_REVERSED   ? !invokes
                                                                : true))
            return index;
    }
}

static void write_sample(struct sample *sample, enum notation notation, enum defect defect,
                         struct text *out)
{
    bool list = notation == EDN_VECTOR || notation == JSON_LIST;
    int target = pick_step(sample, defect);
    text_append(out, "%s", list ? "[" : "");
    for (int i = 0; i < sample->count; i++) {
        enum defect here = i == target ? defect : NONE;
        for (int copies = here == NO_INVOCATION ? 0 : here == REPEATED_EVENT ? 2 : 1; copies--;) {
            write_step(sample, sample->steps[i], i, notation, here, out);
            if (here == TRUNCATED) { /* A line loses its value, and a map loses its end. */
                const char *end = strrchr(out->data, notation >= TEXT ? '\t' : '}');
                out->length = (size_t)(end - out->data) - (size_t)draw(sample, 4);
                out->data[out->length] = '\0';
                return;
            }
            text_append(out, "%s\n", list && i + 1 < sample->count ? "," : "");
        }
    }
    text_append(out, "%s%s", list ? "]\n" : "",
                defect == TRAILING_TEXT ? "{:process 0 :type :ok :f :read :value 9} ]\n" : "");
}

/* ---- The test -------------------------------------------------------------------------------- */

static struct check_outcome check_sample(struct sample *sample, enum notation notation,
                                         enum defect defect, struct text *text)
{
    text_clear(text);
    write_sample(sample, notation, defect, text);
    struct check_outcome outcome = check_text(text_get(text), (struct check_options){0});
    text_append(text, "\n%s: %s%s", verdict_outcome_name(cli_check_exit_code(&outcome)),
                outcome.finding.summary, outcome.error.message);
    struct check_result kept = {.verdict = outcome.finding.verdict};
    check_result_free(&outcome.finding);
    outcome.finding = kept;
    return outcome;
}

static enum verdict_outcome check_seed(uint64_t seed, struct text *text)
{
    struct sample sample;
    struct check_outcome first = {0};
    generate(seed, &sample);
    for (enum notation notation = 0; notation < NOTATIONS; notation++) {
        struct check_outcome found = check_sample(&sample, notation, NONE, text);
        const struct history_counts *counts = &found.counts;
        first = notation == 0 ? found : first;
        if (cli_check_exit_code(&found) == VERDICT_CANNOT_RUN ||
            (cli_check_exit_code(&found) == VERDICT_FAIL) != sample.planted ||
            cli_check_exit_code(&found) != cli_check_exit_code(&first) ||
            memcmp(counts, &first.counts, sizeof(*counts)) != 0 || counts->total != sample.total ||
            counts->failed != sample.failed || counts->nemesis != sample.nemesis ||
            counts->total != counts->checked + counts->nemesis + counts->failed +
                                 counts->unanswered_reads + counts->after_last_read)
            fail_msg("history %llu has the wrong verdict or counts:\n%s", (unsigned long long)seed,
                     text_get(text));
        enum defect defect =
            (enum defect)(1 + draw(&sample, (notation >= TEXT ? DUPLICATE_FIELD : DEFECTS) - 1));
        if (defect == OTHER_KEY && !sample.keyed)
            continue;
        if (check_sample(&sample, notation, defect, text).error.code == 0)
            fail_msg("history %llu with defect %d was not refused:\n%s", (unsigned long long)seed,
                     (int)defect, text_get(text));
    }
    return cli_check_exit_code(&first);
}

static void notations_agree_and_defects_are_refused(void **state)
{
    (void)state;
    const char *wanted = getenv("SEVER_ORACLE_HISTORIES");
    uint64_t count = wanted ? strtoull(wanted, NULL, 10) : 700;
    size_t outcomes[VERDICT_UNKNOWN + 1] = {0};
    struct text text = {0};
    for (uint64_t seed = 0; seed < count; seed++)
        outcomes[check_seed(seed, &text)]++;
    text_free(&text);
    print_message("%zu histories pass, %zu fail and %zu are unknown\n", outcomes[VERDICT_PASS],
                  outcomes[VERDICT_FAIL], outcomes[VERDICT_UNKNOWN]);
    assert_compare(outcomes[VERDICT_PASS], >=, count / 10);
    assert_compare(outcomes[VERDICT_FAIL], >=, count / 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(notations_agree_and_defects_are_refused)};
    return cmocka_run_group_tests_name("run/oracle_notations", tests, NULL, NULL);
}
