"""Tests chaos/virtual/kernel on a miniature source tree."""
import os
import shutil
import subprocess
import threading
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest

TOP = Path(__file__).resolve().parents[3]
SOURCE = """int first(void);
int first(void)
{
\treturn 1;
}

static int
second(int a,
       int b)
{
\tfirst();
\tfirst();
\treturn 1;
}
"""
MAKEFILE = """kernelversion: ; @echo {version}
allnoconfig: ; grep -v {without} $(KCONFIG_ALLCONFIG) >.config
linux: ; grep -q patched main.c && cp /bin/true linux
"""


def run(*words, status=0, cwd=None, **variables):
    result = subprocess.run(words, cwd=cwd, env={"PATH": os.environ["PATH"], **variables},
                            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert result.returncode == status, result.stdout
    return result.stdout


def hashed(line):
    return run("kernel/apply.py", "--hash", line).strip()


def apply(patch, status=0):
    Path("patch").write_text("An explanation.\n\n" + patch)
    return run("kernel/apply.py", "linux", "patch", status=status)


def pack(version="7.3.1", without="NOTHING"):
    Path("linux/Makefile").write_text(MAKEFILE.format(version=version, without=without))
    run("tar", "-cf", "my linux.tar", "linux")


def build(status=0, tarball="my linux.tar", script="kernel/build.sh", cache="cache", site=None):
    # Both sites are local, so a test can never start a real download.
    site = site or f"file:{os.getcwd()}"
    return run(script, "build", status=status, LINUX_TARBALL=tarball, LINUX_CACHE=cache,
               TMPDIR="scratch", DEBIAN_MIRROR=f"{site}/mirror", DEBIAN_SNAPSHOT=f"{site}/snapshot")


def test_hunks_apply_only_within_their_function():
    line = hashed("return  1;")
    shutil.copytree("linux", "copy")
    Path("diff").write_text(apply(
        f"@@ main.c second before {line}: the end\nB\n@@ main.c second after {line}: the end\nD\n"
        f"@@ main.c second replace {line}: the end\nC\n\n@@ main.c second start\nA\n"
        f"@@ main.c first body {line}\nsever_z\n@@ new/file create\n1\n@@ new/file append\n2\n"))
    run("patch", "-p1", "-i", "../diff", cwd="copy")
    run("diff", "-r", "linux", "copy")
    notice, include, text = Path("linux/main.c").read_text().split("\n", 2)
    assert "modified" in notice and include == "#include <sever.h>"
    assert text == (SOURCE.replace("\treturn 1;", "sever_z", 1).replace("\treturn 1;", "B\nC\nD")
                    .replace("\tfirst", "A\n\tfirst", 1))
    assert Path("linux/new/file").read_text() == "1\n\n2\n"


def test_a_missing_or_ambiguous_place_changes_nothing():
    call = hashed("first();")
    for header in (f"main.c second after {call}: a call", f"main.c first after {call}: a call",
                   f"main.c first after {hashed('return 1;')}", "main.c irst start",
                   "main.c first body", f"main.c first body {call}",
                   "main.c create", "other.c append", "main.c first after", "main.c first"):
        assert header in apply(f"@@ main.c first start\nA\n@@ {header}\nB\n", status=1)
        assert Path("linux/main.c").read_text() == SOURCE


def test_the_kernel_is_cached_until_an_input_changes():
    pack()
    assert "compiling" in build()
    shutil.rmtree("build")
    assert "compiling" not in build() + build(tarball="")
    run("build/lib/sever-linux")
    pack("7.3.2")
    assert "compiling" in build()
    Path("kernel/patches/2.txt").write_text("@@ main.c append\nmore\n")
    assert "compiling" in build()
    assert not os.listdir("scratch")


def test_a_damaged_kernel_in_the_cache_is_built_again():
    pack()
    build()
    for pattern in "*/upstream/*", "*/sever-linux":
        os.truncate(next(Path("cache").glob(pattern)), 100)
        assert "damaged" in build()
    run("build/lib/sever-linux")


def publish(site, version):
    """Puts a source package on a site, and returns its checksum."""
    pack(version)
    deb = f"{site}/pool/main/l/linux/source_1~a+1_all.deb"
    run("install", "-d", "package/DEBIAN", "package/usr/src", os.path.dirname(deb))
    run("tar", "-cJf", "package/usr/src/linux-source-7.3.tar.xz", "linux")
    Path("package/DEBIAN/control").write_text("Package: source\nVersion: 1\nArchitecture: all\n")
    run("dpkg-deb", "--build", "package", deb)
    return run("sha256sum", deb).split()[0]


def test_only_the_pinned_package_is_accepted_from_the_mirror_or_the_snapshot():
    if not os.path.exists("/usr/lib/apt/apt-helper"):
        pytest.skip("this needs apt")
    server = HTTPServer(("127.0.0.1", 0), SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    site = f"http://127.0.0.1:{server.server_port}"
    Path("apt.conf").write_text('Acquire::http::Proxy::127.0.0.1 "DIRECT";\n')
    with open("kernel/pin", "a") as pin:
        pin.write(f"package=source_1~a+1_all.deb sha256={publish('snapshot', '7.3.1')}\n"
                  "export APT_CONFIG=apt.conf\n")
    assert f"{site}/snapshot" in build(tarball="", site=site, cache="dropped")
    publish("mirror", "7.3.2")
    assert f"{site}/snapshot" in build(tarball="", site=site, cache="replaced")
    os.rename("snapshot", "pinned")
    shutil.copytree("mirror", "snapshot")
    assert "pinned checksum" in build(1, tarball="", site=site)
    assert os.listdir("cache") == ["lock"]
    shutil.copytree("pinned", "mirror", dirs_exist_ok=True)
    assert f"{site}/snapshot" not in build(tarball="", site=site)


def test_an_unsuitable_source_is_refused():
    assert "is not a file" in build(1)
    assert "cannot unpack" in build(1, tarball="kernel/NOTICE")
    assert "LINUX_TARBALL=FILE" in build(1, tarball="")
    pack("7.30.1")
    assert "contains Linux 7.30.1" in build(1)
    pack(without="VETH")
    assert "did not accept these options: CONFIG_VETH=y" in build(1)
    Path("linux/main.c").write_text("\n")
    pack()
    assert "the patches do not fit" in build(1)
    assert os.listdir("cache") == ["lock"] and not os.listdir("scratch")


def test_the_separate_source_rebuilds_the_kernel():
    pack()
    build()
    os.symlink(os.environ["SEVER_BIN_DIR"], "build/bin")
    Path("build/lib/libsever-clock.so").touch()
    places = os.path.abspath("build"), os.path.abspath("root")
    run(".ci/install", "install", *places, cwd=TOP)
    run("root/lib/sever/sever-linux")
    source = "root/share/sever/linux"
    assert {"NOTICE", "COPYING", "GPL-2.0", "sever.diff"} <= set(os.listdir(source))
    assert not list(Path("root").rglob("*.tar"))
    run("tar", "-xf", run(TOP / ".ci/linux-source", "build").strip(), "--one-top-level=offer")
    assert "compiling" in build(0, "offer/linux/upstream/my linux.tar", "offer/linux/build.sh",
                                "other-cache")
    run(".ci/install", "uninstall", *places, cwd=TOP)
    assert run("find", "root", "-type", "f") == ""


def setup_function():
    if os.uname().machine != "x86_64":
        pytest.skip("it needs x86-64")
    shutil.copytree(TOP / "chaos/virtual/kernel", "kernel", ignore=shutil.ignore_patterns("*.txt"))
    Path("kernel/patches/1.txt").write_text("@@ main.c first start\npatched\n")
    for directory in "scratch", "linux/arch/um/sever", "linux/LICENSES/preferred":
        os.makedirs(directory)
    Path("linux/COPYING").touch()
    Path("linux/LICENSES/preferred/GPL-2.0").touch()
    Path("linux/main.c").write_text(SOURCE)
