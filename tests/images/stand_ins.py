"""Builds stand-ins for published images from Debian's programs.

    stand_ins.py DIRECTORY [TAG...]

They imitate the layers, users, volumes and entry points of the official images.
"""
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "lib"))
import oci  # noqa: E402

PROGRAMS = HERE / "programs"


def debian():
    """Returns layers with glibc, dash, bash, getent and gosu."""
    shells = oci.Layer().programs("bash", "dash", into="/bin").symlink("/bin/sh", "dash")
    shells.programs("getent", "gosu").file("/etc/nsswitch.conf", "hosts: files dns\n")
    return [*oci.small(), shells]


def entry_point(name):
    return oci.Layer().copy(PROGRAMS / name, "/usr/local/bin/docker-entrypoint.sh")


def busybox():
    return oci.small(), {"Cmd": ["sh"]}


def shell():
    return debian(), {"Cmd": ["bash"]}


def redis():
    """Unlike the official build, Debian's needs `--protected-mode no` to serve other hosts."""
    server = oci.accounts("redis", "/home/redis").programs("redis-server", "redis-cli")
    server.symlink("/usr/local/bin/redis-sentinel", "redis-server")
    server.directory("/data", owner=oci.APP)
    return [*debian(), server, entry_point("redis-entrypoint.sh")], {
        "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["redis-server", "--protected-mode", "no"],
        "WorkingDir": "/data", "Volumes": {"/data": {}}, "ExposedPorts": {"6379/tcp": {}}}


def postgres():
    home = max(Path("/usr/lib/postgresql").glob("*/bin/postgres")).parents[1]
    share = Path("/usr/share/postgresql") / home.name
    data = "/var/lib/postgresql/data"
    names = "postgres initdb pg_ctl psql pg_isready createdb pg_basebackup".split()
    server = oci.accounts("postgres", "/var/lib/postgresql")
    server.programs(*(home / "bin" / name for name in names), into=home / "bin").programs("locale")
    for name in "plpgsql", "dict_snowball", "libpqwalreceiver":
        server.copy(home / f"lib/{name}.so")
    for path in sorted(share.iterdir()):
        if path.name != "man":
            server.copy(path)
    server.copy("/usr/share/zoneinfo/UTC").copy("/usr/lib/locale/C.utf8")
    sample = share / "postgresql.conf.sample"
    setup = oci.Layer().file(sample, sample.read_text() + "listen_addresses = '*'\n")
    setup.directory("/var/lib/postgresql", owner=oci.APP).directory(data, 0o1777, oci.APP)
    setup.directory("/run/postgresql", 0o3775, oci.APP).directory("/docker-entrypoint-initdb.d")
    return [*debian(), server, setup, entry_point("postgres-entrypoint.sh")], {
        "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT",
        "Env": [f"{oci.PATH}:{home}/bin", "LANG=C.UTF-8", f"PGDATA={data}"],
        "Volumes": {data: {}}, "ExposedPorts": {"5432/tcp": {}}}


def etcd():
    """This image has no shell, no /etc and no volume."""
    layers = [oci.Layer().programs("etcd"), oci.Layer().programs("etcdctl"),
              oci.Layer().directory("/var/lib/etcd")]
    return layers, {"Cmd": ["/usr/local/bin/etcd"], "WorkingDir": "/var/lib/etcd",
                    "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}}}


def application():
    """This is Debian's Python with libpq and application.py."""
    python = Path("/usr/bin/python3").resolve()
    home = Path("/usr/lib") / python.name
    libpq = next(Path("/usr/lib").glob("*/libpq.so.5"))
    runtime = oci.Layer().copy(python, "/usr/bin/python3").copy(libpq)
    for path in sorted(home.iterdir()):
        if path.exists() and not path.name.startswith(("config-", "test", "lib2to3")):
            runtime.copy(path)
    runtime.libraries(python, libpq, *home.glob("lib-dynload/*.so"))
    program = oci.Layer().copy(PROGRAMS / "application.py", "/app/application.py")
    return [*debian(), runtime, program], {
        "Cmd": ["python3", "/app/application.py"], "User": "app", "ExposedPorts": {"8000/tcp": {}}}


def jvm():
    tools = Path(oci.find_program("javac")).resolve().parent
    with tempfile.TemporaryDirectory() as scratch:
        home = Path(scratch, "java")
        subprocess.check_call([tools / "jlink", "--add-modules", "java.base", "--output", home,
                               "--strip-debug"])
        subprocess.check_call([tools / "javac", "-d", f"{scratch}/app", PROGRAMS / "Clock.java"])
        runtime = oci.Layer().copy(home, "/opt/java").libraries(*home.rglob("*.so"))
        application = oci.Layer().copy(f"{scratch}/app", "/app")
    return [*debian(), runtime, application], {
        "Entrypoint": ["java"], "Cmd": ["Clock"], "User": "app", "WorkingDir": "/app",
        "Env": [f"{oci.PATH}:/opt/java/bin"], "ExposedPorts": {"7000/tcp": {}}}


def musl():
    layer = oci.Layer().copy(next(Path("/lib").glob("ld-musl-*.so.1")))
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.check_call(["musl-gcc", "-o", f"{scratch}/clock", PROGRAMS / "clock.c"])
        layer.copy(f"{scratch}/clock", "/usr/local/bin/clock")
    return [*oci.small(), layer], {"Cmd": ["clock"], "User": "1001",
                                   "ExposedPorts": {"7000/tcp": {}}}


IMAGES = {image.__name__: image
          for image in (busybox, shell, redis, postgres, etcd, application, musl, jvm)}


def build(directory, tag):
    """Writes one image into a layout, and returns its reference."""
    layers, configuration = IMAGES[tag]()
    return oci.write(directory, tag, layers, **configuration)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(IMAGES):
        sys.exit(f"usage: stand_ins.py DIRECTORY [{'|'.join(IMAGES)}]...")
    for name in sys.argv[2:] or IMAGES:
        print(build(sys.argv[1], name), flush=True)
