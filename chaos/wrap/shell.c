#include "chaos/wrap/shell.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/report/report.h"
#include "proxy/base/array.h"
#include "proxy/base/memory.h"

#define STATUS_LINE "#status "
#define PORTS_LINE "#ports "     /* ADDRESS:PORT words, in the notation of /proc/net/tcp */
#define COMMAND_LINE "#command " /* the time, and then the output of `history 1` */
#define LINE_BREAK "\037"        /* This replaces the line breaks within a command. */
#define SOCKET_TABLES "/proc/net/{tcp,udp}{,6}"
enum { SIGNALLED = 128, STOPPED_BY_KEY = 148, PAUSE_MAX_S = 3, FIRST_EPHEMERAL_PORT = 32768 };

/* bash expands PS0 before each command, even if several were pasted at one prompt. */
static const char settings[] =
    "[ ! -f ~/.bashrc ] || . ~/.bashrc\n"
    "unset HISTCONTROL HISTIGNORE HISTFILE PROMPT_COMMAND\n"
    "HISTSIZE=-1; shopt -s cmdhist lithist promptvars\n"
    "trap 'kill -CONT $(jobs -p) 2>/dev/null; disown -a' EXIT\n"
    "sever_note() { printf '%s\\n' \"$@\" >>\"$SEVER_SHELL_DIR/" WRAP_SHELL_HISTORY "\"; }\n"
    "sever_note_command() {\n"
    "  local status=$? entry=$(HISTTIMEFORMAT= builtin history 1)\n"
    "  local ports=$(command -p grep -Eohs '.{8}:.{4} 0+:0000 ' " SOCKET_TABLES ")\n"
    "  sever_note \"" STATUS_LINE "$status\" \"" PORTS_LINE "${ports//$'\\n'}\" \\\n"
    "    \"" COMMAND_LINE "$SECONDS ${entry//$'\\n'/" LINE_BREAK "}\"\n"
    "}\n"
    "PS0='$(sever_note_command)'; PS1=\"(sever) $PS1\"\n"
    "PROMPT_COMMAND='sever_note \"" STATUS_LINE "$?\"'\n";

/* A connection could disturb the server, and would show nothing about UDP. */
static const char wait_function[] =
    WRAP_SHELL_WAIT "() { echo \"waiting for port $1\"; "
                    "until grep -qs \"${2-}:$(printf %04X $1) 0*:0000 \" " SOCKET_TABLES
                    "; do sleep 0.1; done; }\n";

void wrap_shell_set_command(const char *directory, struct experiment_words *launcher)
{
    const char *const words[] = {"bash", "-c",
                                 "SEVER_SHELL_DIR=$0 exec bash --rcfile <(echo \"$1\") -i 2>&1",
                                 directory, settings};
    experiment_free_words(launcher);
    *launcher = (struct experiment_words){0};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        ARRAY_APPEND(launcher->items, launcher->count, memory_copy_text(words[i]));
}

void wrap_shell_note(int directory_fd, const char *line)
{
    int fd = openat(directory_fd, WRAP_SHELL_HISTORY,
                    O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    dprintf(fd, "%s\n", line);
    close(fd);
}

/* ---- writing the script ---------------------------------------------------------------------- */

struct typed_command {
    const char *text; /* This is NULL if the script leaves the command out. */
    const char *ports;
    unsigned long time_s;
    struct text answers;
    bool has_hidden_input, is_full_screen, has_met_fault;
};

struct recording {
    const struct experiment_localhost *section;
    struct text *script, *warnings;
    struct typed_command command;
    unsigned long entry; /* the latest command's number in the history of bash */
    bool has_wait_function;
    /* These describe the last command of the script. */
    struct text waits; /* a line for each port that was open */
    unsigned long previous_s;
    bool follows_server;
};

/* A port that the kernel has chosen will be another one in the test. */
static bool is_fixed_port(const struct experiment_localhost *section, unsigned port)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        const struct experiment_server *server = &section->servers[i];
        for (size_t k = 0; k < server->port_count; k++)
            if (server->ports[k] == port)
                return k < server->port_count - server->random_count;
    }
    return port > 0 && port < FIRST_EPHEMERAL_PORT;
}

/* Servers on addresses such as 127.0.0.2 may all have the same port. */
static void format_wait(uint32_t address, unsigned port, struct text *line)
{
    text_clear(line);
    text_append(line, WRAP_SHELL_WAIT " %u", port);
    if (ntohl(address) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET && ntohl(address) != INADDR_LOOPBACK)
        text_append(line, " %08X", address);
    text_append(line, "\n");
}

/* The script waits for each port that has been opened since its previous command. */
static void append_waits(struct recording *self)
{
    struct text waits = {0}, line = {0};
    for (const char *at = self->command.ports; at; at = strchr(at, ' ')) {
        unsigned address, port;
        at += strspn(at, " ");
        if (sscanf(at, "%8x:%4x", &address, &port) != 2 || !is_fixed_port(self->section, port))
            continue;
        format_wait(address, port, &line);
        if (!strstr(text_get(&waits), line.data) && !strstr(text_get(&self->waits), line.data)) {
            text_append(self->script, "%s%s", self->has_wait_function ? "" : wait_function,
                        line.data);
            self->has_wait_function = true;
        }
        text_append(&waits, "%s", line.data);
    }
    text_free(&self->waits);
    text_free(&line);
    self->waits = waits;
}

/* A server may need a moment after it has opened its port. The next command therefore also gets
 * the user's pause, and a client gets at least a second. */
static void append_pause(const struct recording *self, bool is_server)
{
    unsigned long pause_s = self->command.time_s - self->previous_s;
    if (pause_s <= 1)
        pause_s = is_server ? 0 : 1;
    if (self->follows_server && pause_s)
        text_append(self->script, "sleep %lu\n", pause_s < PAUSE_MAX_S ? pause_s : PAUSE_MAX_S);
}

/* The arguments and variables of a command may be secrets, so a warning quotes only its first two
 * words, and no option or value. */
static int measure_quotation(const char *command)
{
    size_t length = strcspn(command, " =\n");
    if (command[length] == ' ' && command[length + 1] != '-')
        length += 1 + strcspn(command + length + 1, " =:\n");
    return (int)length;
}

static void warn_of_input(const struct recording *self)
{
    const struct typed_command *command = &self->command;
    const char *text = command->text + strspn(command->text, " \t");
    if (command->has_hidden_input)
        text_append(self->warnings,
                    "the test lacks what you typed without echo for '%.*s': if the command needs "
                    "it, pass it in an option or a variable in the test's 'launcher'\n",
                    measure_quotation(text), text);
    if (command->answers.length)
        text_append(self->warnings,
                    "the test contains your answers to '%.*s': if one is a secret, replace it by a "
                    "variable\n",
                    measure_quotation(text), text);
}

static void append_with_input(struct recording *self)
{
    const struct typed_command *command = &self->command;
    warn_of_input(self);
    if (command->answers.length) {
        char *lines = memory_must(strndup(command->answers.data, command->answers.length - 1));
        text_append(self->script, "{ %s\n} <<< ", command->text);
        report_append_shell_word(self->script, lines);
        free(lines);
    } else if (command->is_full_screen) { /* It keeps its terminal in the background. */
        text_append(self->script, "{ %s\n} <&0", command->text);
    } else if (command->has_hidden_input) {
        text_append(self->script, "{ %s\n} </dev/null", command->text);
    } else {
        text_append(self->script, "%s", command->text);
    }
}

static bool ends_with_ampersand(const char *text)
{
    const char *last = strrchr(text, '&');
    return last && !last[1 + strspn(last + 1, " \t")];
}

/* Nobody will press a key in the test, so a command that needed one to end goes to the background.
 * If it ran during the first fault, it was probably a server and not a mistake. */
static void end_command(struct recording *self, long status)
{
    struct typed_command *command = &self->command;
    bool was_interrupted =
        status == STOPPED_BY_KEY || (status > SIGNALLED && command->has_met_fault);
    if (command->text && (status == 0 || was_interrupted)) {
        bool is_job = ends_with_ampersand(command->text);
        bool becomes_job = !is_job && (was_interrupted || command->is_full_screen);
        append_waits(self);
        append_pause(self, is_job || becomes_job);
        if (is_job)
            text_append(self->script, "%s", command->text);
        else
            append_with_input(self);
        text_append(self->script, "%s\n", becomes_job ? " &" : "");
        self->follows_server = is_job || becomes_job;
        self->previous_s = command->time_s;
    }
    text_free(&command->answers);
    *command = (struct typed_command){0};
}

/* ---- reading the history --------------------------------------------------------------------- */

static bool is_command(const char *line, const char *names)
{
    char word[32];
    line += strspn(line, " \t");
    snprintf(word, sizeof(word), " %.*s ", (int)strcspn(line, " \t;"), line);
    return strstr(names, word) != NULL;
}

/* Returns false for a fault, which ends the script. */
static bool begin_command(struct recording *self, char *line)
{
    self->command.time_s = strtoul(line, &line, 10);
    unsigned long entry = strtoul(line, &line, 10);
    if (entry == self->entry || strlen(line) < 2) {
        text_append(self->warnings,
                    "the test lacks a command that you typed while the history was turned off\n");
        return true;
    }
    self->entry = entry;
    line += 2;
    for (char *at = line; (at = strchr(at, *LINE_BREAK));)
        *at = '\n';
    const char *control = strstr(line, "severctl ");
    if (control)
        return is_command(control + strlen("severctl"), " wait status nodes links logs ");
    if (!is_command(line, " exit bg fg jobs clear less man nano vi vim emacs top "))
        self->command.text = line;
    return true;
}

/* A line that turns up as a command was only typed ahead. After hidden input, an answer would go to
 * the wrong question. */
static void take_answer(struct typed_command *command, const char *answer, const char *later)
{
    struct text entry = {0};
    text_append(&entry, "  %s\n", answer);
    bool was_typed_ahead = *answer && strstr(later, entry.data);
    if (!command->has_hidden_input && !was_typed_ahead)
        text_append(&command->answers, "%s\n", answer);
    text_free(&entry);
}

static bool skip_prefix(char **line, const char *prefix)
{
    bool matches = strncmp(*line, prefix, strlen(prefix)) == 0;
    *line += matches ? strlen(prefix) : 0;
    return matches;
}

/* Returns false if the script ends here. */
static bool take_line(struct recording *self, char *line, const char *later)
{
    if (skip_prefix(&line, COMMAND_LINE))
        return begin_command(self, line);
    if (skip_prefix(&line, WRAP_SHELL_END))
        return false;
    if (skip_prefix(&line, STATUS_LINE))
        end_command(self, strtol(line, NULL, 10));
    else if (skip_prefix(&line, PORTS_LINE))
        self->command.ports = line;
    else if (skip_prefix(&line, WRAP_SHELL_ANSWER))
        take_answer(&self->command, line, later);
    else if (skip_prefix(&line, WRAP_SHELL_HIDDEN))
        self->command.has_hidden_input = true;
    else if (skip_prefix(&line, WRAP_SHELL_FULL_SCREEN))
        self->command.is_full_screen = true;
    else if (skip_prefix(&line, WRAP_SHELL_FAULT))
        self->command.has_met_fault = true;
    return true;
}

void wrap_shell_append_script(char *history, const struct experiment_localhost *section,
                              struct text *script, struct text *warnings)
{
    struct recording self = {.section = section, .script = script, .warnings = warnings};
    for (char *line; (line = strsep(&history, "\n"));)
        if (!take_line(&self, line, history ?: ""))
            break;
    end_command(&self, 0); /* This one was still running. */
    text_free(&self.waits);
}
