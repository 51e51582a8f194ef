#include "tests/integration/severd/adopt_network.h"

struct network_state network;

const char *words(const char *format, ...)
{
    static char texts[16][8192];
    static size_t count;
    char *text = texts[count++ % 16];
    va_list values;
    va_start(values, format);
    vsnprintf(text, sizeof(texts[0]), format, values);
    va_end(values);
    return text;
}

void write_file(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0 || write(fd, text, strlen(text)) < 0 || close(fd))
        fail_msg("%s can't be written", path);
}

void begin_script(struct child *child, const char *script)
{
    child_start(child, (const char *[]){"sh", "-ec", script, NULL}, NULL);
}

struct text printed;

int try_script(const char *script)
{
    text_clear(&printed);
    return child_run((const char *[]){"sh", "-ec", script, NULL}, NULL, NULL, &printed);
}

void expect_script(const char *script, int code, const char *part)
{
    int got = try_script(script);
    if (got != code || !strstr(text_get(&printed), part))
        fail_msg("%s: not %d with '%s', but %d with '%s'", script, code, part, got,
                 text_get(&printed));
}

void must(const char *script)
{
    expect_script(script, 0, "");
}

/* --- places --- */

static const char *path_of(enum place place)
{
    return words("/run/netns/%s", names[place]);
}

void visit(enum place place)
{
    int fd = open(path_of(place), O_RDONLY | O_CLOEXEC);
    assert_int_equal(setns(fd, CLONE_NEWNET), 0);
    close(fd);
}

void name_place(enum place place, pid_t pid)
{
    write_file(path_of(place), "");
    assert_int_equal(mount(words("/proc/%d/ns/net", pid), path_of(place), NULL, MS_BIND, NULL), 0);
}

void delete_place(enum place place)
{
    umount2(path_of(place), MNT_DETACH);
    unlink(path_of(place));
}

void ip(enum place place, const char *lines)
{
    visit(place);
    must(words("exec ip -batch - <<END\n%s\nEND", lines));
    visit(HOME);
}

void begin_idler(struct child *child, const char *command)
{
    char line[256];
    begin_script(child, words("exec %s sh -c 'echo ready; exec cat'", command));
    child_read_line(child, line, sizeof(line));
    assert_string_equal(line, "ready");
}

void make_place(enum place place)
{
    struct child maker;
    begin_idler(&maker, !network.rootless ? "unshare -n"
                        : network.root
                            ? "setpriv --reuid=65534 --regid=65534 --clear-groups unshare -Urn"
                            : "unshare -Urn");
    name_place(place, maker.pid);
    child_kill(&maker);
    visit(place);
    write_file("/proc/sys/net/ipv4/conf/all/rp_filter", "0");
    write_file("/proc/sys/net/ipv4/conf/default/rp_filter", "0");
    write_file("/proc/sys/net/ipv6/conf/default/accept_dad", "0");
    write_file("/proc/sys/net/ipv6/conf/default/router_solicitations", "0");
    write_file("/proc/sys/net/ipv4/ip_forward", place == HOST ? "1" : "0");
    write_file("/proc/sys/net/ipv6/conf/all/forwarding", place == HOST ? "1" : "0");
    ip(place, "link set lo up");
}

/* --- devices --- */

const char *address_of(enum place place, int net, int version)
{
    return version == 4 ? words("10.%d.0.%u", net, place) : words("fd0%d::%u", net, place);
}

void bring_up(enum place place, int net, const char *more)
{
    ip(place, words("link set eth%d address 02:00:00:00:%02d:%02u up\n"
                    "address add %s/24 dev eth%d\naddress add %s/64 dev eth%d nodad\n%s",
                    net, net, place, address_of(place, net, 4), net, address_of(place, net, 6), net,
                    more));
}

void add_bridge(int net)
{
    ip(HOST, words("link add eth%d type bridge mcast_snooping 0", net));
    bring_up(HOST, net, "");
}

const char *veth(const char *name, enum place to, int net)
{
    static int index = 100;
    return words("link add %s index %d type veth peer name eth%d netns %s", name, index += 10, net,
                 names[to]);
}

void plug(enum place place, int net)
{
    const char *end = words("%s%d", names[place], net);
    ip(HOST, words("%s\nlink set dev %s master eth%d up", veth(end, place, net), end, net));
    bring_up(place, net,
             words("route add default via %s metric %d\nroute add default via %s metric %d",
                   address_of(HOST, net, 4), net, address_of(HOST, net, 6), net));
}

void add_place(enum place place, int net)
{
    make_place(place);
    plug(place, net);
}

void network_begin(const char *program)
{
    if (geteuid() != 0)
        execlp("unshare", "unshare", "-Ur", program, NULL);
    umask(022);
    if (unshare(CLONE_NEWNET | CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", "/run", "tmpfs", 0, "mode=755") || mkdir("/run/netns", 0755)) {
        perror("namespaces of the test's own");
        exit(1);
    }
    setenv("DOCKER_HOST", "unix://" MOCK_ENGINE, 1);
    setenv("CONTAINER_HOST", "none", 1);
    unsetenv("SEVER_TOKEN");
    network.root = try_script("grep -q 4294967295 /proc/self/uid_map") == 0;
    child_needs("ip");
    name_place(HOME, getpid());
}
