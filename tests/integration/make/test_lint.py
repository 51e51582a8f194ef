"""Tests which files lint reads with LINT_SINCE and with its cache, and some of its rules."""
import os
import subprocess
import sys
from pathlib import Path

REQUIRES = ["git"]
SCRIPT = Path(__file__).resolve().parents[2] / "lint/affected.py"
FILES = {"a/base.h": "", "a/middle.h": '#include "base.h"\n', "a/other.c": "",
         "a/user.c": '#include "a/middle.h"\n'}


def setup_function():
    os.mkdir("a")
    for name, text in FILES.items():
        Path(name).write_text(text)
    for words in ["init", "-q"], ["add", "."], ["commit", "-qm", "Start"]:
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words],
                       env={"PATH": os.environ["PATH"]}, check=True)


def affected(commit="HEAD"):
    return subprocess.check_output([sys.executable, SCRIPT, commit, *sorted(Path("a").iterdir())],
                                   text=True).split()


def test_a_header_affects_the_files_that_include_it():
    assert affected() == []
    Path("a/base.h").write_text("int f(void);\n")
    Path("a/new.c").touch()
    assert affected() == ["a/base.h", "a/middle.h", "a/new.c", "a/user.c"]


def test_an_unknown_commit_and_new_settings_affect_all_files():
    assert affected("0123abcd") == list(FILES)
    Path(".clang-tidy").touch()
    assert affected() == list(FILES)


def linted(versions: str = "1", **variables: str) -> list[str]:
    """Returns the files that a linter reads. It fails if one of them contains the word bad."""
    Path("log").write_text("")
    subprocess.run([sys.executable, "-B", SCRIPT.with_name("cached.py"), versions, "sh", "-c",
                    'echo "$@" >>log; ! grep bad "$@"', "sh", "{}"], input=b"a/other.c\na/user.c\n",
                   env=os.environ | {"XDG_CACHE_HOME": os.getcwd()} | variables, check=True)
    return Path("log").read_text().split()


def test_a_file_is_linted_until_it_has_passed_with_the_same_inputs() -> None:
    assert linted() == ["a/other.c", "a/user.c"]
    assert linted() == []
    Path("a/base.h").write_text("int f(void);\n")
    assert linted() == ["a/user.c"]
    Path(".clang-tidy").touch()
    assert linted() == linted("2") == ["a/other.c", "a/user.c"]
    Path("a/other.c").write_text("bad\n")
    assert linted() == linted() == ["a/other.c"]


def test_changed_code_is_always_linted_and_other_files_only_in_their_time() -> None:
    assert linted(LINT_BASE="HEAD") == []
    Path("a/base.h").write_text("int f(void);\n")
    assert linted(LINT_BASE="HEAD") == ["a/user.c"]
    Path("a/other.c").write_text('#include "a/base.h"\n')
    assert linted("2", LINT_BASE="HEAD") == ["a/other.c"]
    assert linted("2", LINT_BASE="HEAD", LINT_OTHERS_S="600") == ["a/user.c"]


def test_only_local_may_use_what_it_defines() -> None:
    files = {"calls.c": "    mount_disk(node);\n",
             "includes.h": '#include "chaos/cluster/local/disks.h"\n',
             "local/images.h": '#include "chaos/cluster/internal.h"\n',
             "table.c": "    nodes_local.begin(node);\n",
             "good.c": "    owned->mount(node); /* See mount_disk. */\n",
             "local/disks.c": "static int mount(int node)\nint mount_disk(int node)\n"
                              "const struct nodes nodes_local = {\n"}
    os.makedirs("chaos/cluster/local")
    paths = [f"chaos/cluster/{name}" for name in files]
    for path, text in zip(paths, files.values()):
        Path(path).write_text(text)
    out = subprocess.check_output(["awk", "-f", SCRIPT.with_name("layers.awk"), *paths], text=True)
    assert sorted(line.split(":")[0] for line in out.splitlines()) == paths[:4]


def test_a_function_that_can_fail_must_be_nodiscard() -> None:
    Path("a/base.h").write_text("""int bad_int(int a,
            struct error *error);
void *bad_pointer(struct error *error);
[[nodiscard]]
int good(struct error *error);
[[nodiscard]] bool good_too(struct error *error);
void returns_nothing(struct error *error);
int only_reads(const struct error *error);
int only_sets(struct error *error, const char *format, ...);
""")
    Path("a/other.c").write_text("""int good(struct error *error)
{
}
[[nodiscard]]
static int declared(struct error *error);
static int declared(struct error *error)
{
}
static bool bad_static(struct error *error)
{
}
""")
    out = subprocess.check_output(["awk", "-f", SCRIPT.with_name("nodiscard.awk"), "a/base.h",
                                   "a/other.c"], text=True)
    assert [line.split()[1] for line in out.splitlines()] == ["bad_int", "bad_pointer",
                                                              "bad_static"]
