#include "chaos/process/interpreter.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/process.h"
#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"

/* Each list consists of words that are separated by spaces. */
struct interpreter {
    const char *names;          /* A name may be followed by a version, as in python3.12. */
    const char *skipped;        /* These subcommands come before the script. */
    const char *valued;         /* The next argument is the value of such an option. */
    const char *inline_letters; /* With one of these short options, there is no script. */
    bool has_modules;
};

static const struct interpreter interpreters[] = {
    {"python pypy", "", "-W -X", "c", true},
    {"node nodejs bun deno tsx", "run", "-r --require --import --loader", "ep", false},
    {"java", "", "-cp -classpath --class-path -p --module-path --add-opens --add-modules", "",
     false},
    {"sh bash dash ash ksh mksh zsh", "", "-o +o -O -eo -euo -euxo", "cs", false},
    {"ruby perl", "", "-I -r", "e", false},
    {"php", "", "-c -d -S -t", "r", false},
    {"lua luajit", "", "-l", "e", false},
};

static bool has_word(const char *words, const char *word, size_t length)
{
    for (size_t size; *words; words += size + (words[size] == ' ')) {
        size = strcspn(words, " ");
        if (size == length && memcmp(words, word, length) == 0)
            return true;
    }
    return false;
}

static const struct interpreter *find_interpreter(const char *program)
{
    const char *name = basename(program);
    size_t length = strcspn(name, "0123456789");
    if (name[length + strspn(name + length, "0123456789.")])
        return NULL;
    for (size_t i = 0; i < sizeof(interpreters) / sizeof(interpreters[0]); i++)
        if (has_word(interpreters[i].names, name, length))
            return &interpreters[i];
    return NULL;
}

size_t interpreter_find_script(char *const *arguments, bool *is_module)
{
    size_t i = 0;
    *is_module = false;
    if (strcmp(basename(arguments[0]), "env") == 0)
        for (i = 1; arguments[i] && strchr(arguments[i], '=');)
            i++;
    const struct interpreter *interpreter = arguments[i] ? find_interpreter(arguments[i]) : NULL;
    while (interpreter && arguments[++i]) {
        const char *word = arguments[i];
        size_t length = strlen(word);
        bool is_short = word[0] == '-' && word[1] != '-' &&
                        !word[1 + strspn(word + 1, "abcdefghijklmnopqrstuvwxyzBEIOPS")];
        if (has_word(interpreter->valued, word, length) && arguments[i + 1]) {
            i++;
        } else if (is_short && strpbrk(word, interpreter->inline_letters)) {
            return 0;
        } else if (is_short && interpreter->has_modules && word[length - 1] == 'm') {
            *is_module = true;
            return arguments[i + 1] ? i + 1 : 0;
        } else if (word[0] != '-' && !has_word(interpreter->skipped, word, length)) {
            return i;
        }
    }
    return 0;
}

char *interpreter_find_shell(const char *program)
{
    char head[80];
    int fd = open(program, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t length = fd < 0 ? 0 : read(fd, head, sizeof(head));
    kernel_close(&fd);
    if (length < 2 || memcmp(head, "#!", 2) == 0 || memchr(head, '\0', (size_t)length))
        return NULL;
    return process_find_program("bash", NULL) ?: memory_copy_text("/bin/sh");
}
