/* This file draws the messages around a failure, with a column for each participant and a row for
 * each message. A run has thousands, so for each blamed operation it shows the request, the
 * response, the node's next messages and the first lost ones. Faults that began or ended appear
 * between the rows. */
#include "chaos/maelstrom/world.h"
#include "proxy/base/plain.h"

enum {
    ROWS_MAX = 64,
    COLUMNS_MAX = 2 * MAELSTROM_BLAMED_MAX,
    COLUMNS_WANTED = 7,
    COLUMN = 7,
    NEAR = 4,
    LOST = 2,
    CHANGES = 2
};
#define BATCH_NS NS_PER_S        /* how long a node may batch messages */
#define AFTER_NS (5 * NS_PER_MS) /* A node may still act on a request after responding. */

struct diagram {
    const struct maelstrom *test;
    size_t rows[ROWS_MAX], row_count;          /* message numbers, ascending */
    size_t columns[COLUMNS_MAX], column_count; /* addresses, ascending */
};

static size_t place_of(const size_t *sorted, size_t count, size_t value)
{
    size_t place = 0;
    while (place < count && sorted[place] < value)
        place++;
    return place;
}

static bool lacks(const size_t *sorted, size_t count, size_t value)
{
    size_t place = place_of(sorted, count, value);
    return place == count || sorted[place] != value;
}

static void insert(size_t *sorted, size_t *count, size_t value)
{
    size_t place = place_of(sorted, *count, value);
    if (!lacks(sorted, *count, value))
        return;
    memmove(sorted + place + 1, sorted + place, (*count - place) * sizeof(*sorted));
    sorted[place] = value;
    ++*count;
}

/* Adds a row for the message, unless the diagram would exceed `columns` columns. */
static bool add_row(struct diagram *self, size_t number, size_t columns)
{
    if (number >= self->test->record_count || self->row_count == ROWS_MAX)
        return false;
    const struct maelstrom_record *record = &self->test->records[number];
    size_t more = (size_t)lacks(self->columns, self->column_count, record->from) +
                  lacks(self->columns, self->column_count, record->to);
    if (more > 0 && self->column_count + more > columns)
        return false;
    insert(self->columns, &self->column_count, record->from);
    insert(self->columns, &self->column_count, record->to);
    insert(self->rows, &self->row_count, number);
    return true;
}

static void add_related_messages(struct diagram *self, const struct maelstrom_operation *operation)
{
    const struct maelstrom *test = self->test;
    uint64_t until_ns = operation->ended_ns + AFTER_NS;
    uint64_t spread_ns = until_ns + BATCH_NS + test->node_count * test->options->latency_ns;
    size_t first = operation->messages[0], clients = maelstrom_first_client(test);
    for (size_t i = first, lost = 0;
         i < test->record_count && lost < LOST && test->records[i].sent_ns <= spread_ns; i++)
        lost += test->records[i].lost && add_row(self, i, COLUMNS_WANTED);
    for (size_t i = first, near = 0;
         i < test->record_count && near < NEAR && test->records[i].sent_ns <= until_ns; i++) {
        const struct maelstrom_record *record = &test->records[i];
        if ((record->from == operation->node && record->to < clients) ||
            (record->to == operation->node && record->from < clients))
            near += add_row(self, i, COLUMNS_WANTED);
    }
}

static void append_content(const struct maelstrom_record *record, struct text *out)
{
    if (record->arrived_ns == SIM_NEVER)
        text_append(out, "LOST (%s) ", record->lost ? record->lost : "the test ended");
    else if (record->arrived_ns - record->sent_ns >= NS_PER_MS)
        text_append(out, "+%" PRIu64 " ms ", (record->arrived_ns - record->sent_ns) / NS_PER_MS);
    plain_append(out, record->body, strlen(record->body), PLAIN_LINE);
    text_append(out, "\n");
}

static void append_row(const struct diagram *self, const struct maelstrom_record *record,
                       struct text *out)
{
    char lanes[COLUMNS_MAX * COLUMN] = "";
    size_t from = COLUMN * place_of(self->columns, self->column_count, record->from);
    size_t to = COLUMN * place_of(self->columns, self->column_count, record->to);
    for (size_t i = 0; i <= (self->column_count - 1) * COLUMN; i++)
        lanes[i] = (i > from && i < to) || (i > to && i < from) ? '-' : i % COLUMN ? ' ' : '|';
    if (from != to)
        lanes[from < to ? to - 1 : to + 1] = record->arrived_ns == SIM_NEVER ? 'x'
                                             : from < to                     ? '>'
                                                                             : '<';
    lanes[from] = 'o';
    text_append(out, "%8.3f s  %s  ", maelstrom_seconds(record->sent_ns), lanes);
    append_content(record, out);
}

/* Appends the last few fault changes between *next and until_ns. */
static void append_changes(const struct maelstrom *test, size_t *next, uint64_t until_ns,
                           struct text *out)
{
    for (; *next < test->change_count && test->changes[*next].at_ns <= until_ns; ++*next)
        if (*next + CHANGES >= test->change_count ||
            test->changes[*next + CHANGES].at_ns > until_ns) {
            const struct maelstrom_change *change = &test->changes[*next];
            text_append(out, "%8.3f s  == ", maelstrom_seconds(change->at_ns));
            plain_append(out, change->what, strlen(change->what), PLAIN_LINE);
            text_append(out, "\n");
        }
}

void maelstrom_write_diagram(const struct maelstrom *test, struct text *out)
{
    char name[RULESET_NAME_MAX];
    const struct maelstrom_results *results = &test->results;
    struct diagram self = {.test = test};
    for (size_t i = 0; i < 2 * results->blamed_count; i++)
        add_row(&self, test->operations[results->blamed[i / 2]].messages[i % 2], COLUMNS_MAX);
    for (size_t i = 0; i < results->blamed_count; i++)
        add_related_messages(&self, &test->operations[results->blamed[i]]);
    if (self.row_count == 0)
        return;
    text_append(out, "%10s ", "sent at");
    for (size_t i = 0; i < self.column_count; i++)
        text_append(out, " %-*.*s", i + 1 < self.column_count ? COLUMN - 1 : 0, COLUMN - 1,
                    maelstrom_name(test, self.columns[i], name));
    text_append(out, "\n");
    for (size_t i = 0, change = 0; i < self.row_count; i++) {
        append_changes(test, &change, test->records[self.rows[i]].sent_ns, out);
        append_row(&self, &test->records[self.rows[i]], out);
    }
}

void maelstrom_write_messages(const struct maelstrom *test, struct text *out)
{
    char from[RULESET_NAME_MAX], to[RULESET_NAME_MAX];
    size_t count = test->of_clients.sent + test->of_servers.sent;
    for (size_t i = 0, change = 0; i < test->record_count; i++) {
        const struct maelstrom_record *record = &test->records[i];
        append_changes(test, &change, record->sent_ns, out);
        text_append(out, "%8.3f s  %s -> %s  ", maelstrom_seconds(record->sent_ns),
                    maelstrom_name(test, record->from, from), maelstrom_name(test, record->to, to));
        append_content(record, out);
    }
    if (count > test->record_count)
        text_append(out, "%zu more messages were not recorded\n", count - test->record_count);
}
