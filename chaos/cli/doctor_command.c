/* `sever doctor` runs `severctl doctor` against a private severd, which has the same permissions as
 * the severd of a run. */
#include <errno.h>
#include <net/if.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/cluster/severd.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/token.h"

struct doctor_arguments {
    bool json;
};

static const struct option_row doctor_options[] = {
    {"--json", NULL, "print the findings as one JSON object and nothing else", option_read_flag,
     OPTION_FIELD(struct doctor_arguments, json)},
    {0}};

static const struct command_line doctor_line = {
    .usage =
        "usage: sever doctor [OPTION]...\n\n"
        "Reports which features this machine allows you to use, and how to enable the others.\n",
    .options = {doctor_options},
    .notes = "exit status: 0 Sever can run here, 2 an essential requirement is missing\n",
};

/* severd can listen on a loopback device that is down, but nothing can connect to it. */
static int check_loopback(struct error *error)
{
    struct ifreq request = {.ifr_name = "lo"};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_down =
        fd >= 0 && ioctl(fd, SIOCGIFFLAGS, &request) == 0 && !(request.ifr_flags & IFF_UP);
    kernel_close(&fd);
    return is_down
               ? error_set(error, -ENETDOWN, "the loopback device is down: run ip link set lo up")
               : 0;
}

static int run_severctl(char *url, bool json, int *status, struct error *error)
{
    char *program = process_find_program("severctl", error);
    if (!program)
        return -ENOENT;
    char command[] = "doctor", url_option[] = "--url", json_option[] = "--json";
    char *arguments[] = {program, command, url_option, url, json ? json_option : NULL, NULL};
    pid_t pid;
    int code = -posix_spawn(&pid, program, NULL, NULL, arguments, environ);
    if (code == 0 && waitpid(pid, status, 0) < 0)
        code = -errno;
    free(program);
    return code < 0 ? error_set(error, code, "can't run severctl: %s", strerror(-code)) : 0;
}

int cli_doctor(int argc, char **argv)
{
    struct doctor_arguments arguments = {0};
    struct option_words words;
    struct severd severd = {0};
    struct error error = {0};
    char token[WIRE_TOKEN_MAX] = "";
    struct severd_setup setup = {
        .options = {"--listen=127.0.0.1:0"}, .token = token, .cleans_up = true, .abort_fd = -1};
    int status = 0, code = command_parse(&doctor_line, argc, argv, &arguments, &words, &error);
    if (code == 0)
        code = check_loopback(&error);
    if (code == 0)
        code = wire_token_make(token, &error);
    if (code == 0)
        code = process_init(-1, &error);
    if (code == 0)
        code = severd_start(&setup, &severd, &error);
    if (code == 0)
        code = run_severctl(severd.url, arguments.json, &status, &error);
    severd_stop(&severd, 5 * NS_PER_S);
    if (code != 0)
        return command_stop(&doctor_line, code, &error);
    return status == 0 ? VERDICT_PASS : VERDICT_CANNOT_RUN;
}
