#!/bin/bash
# `make lint` runs the static checks, and prints their findings as "file:line: message".
#   usage: tests/lint/run.sh [CHECK...]
# All checks run by default. clang-tidy and cppcheck leave out the files that have passed with the
# same inputs (cached.py). LINT_FAST=1 skips clang-tidy. With LINT_SINCE=COMMIT, the slow checks read
# only the C files that the changes since that commit can affect (affected.py).
set -u
cd "$(dirname "$0")/../.."
tests/python.sh || exit 1
PATH=$PWD/build/python/bin:$PATH
# A missing tool would report no findings, and so appear to pass.
for tool in clang-format-22 clang-tidy-22 cppcheck flake8 mypy go gofmt mvn node npm git pkg-config; do
    command -v "$tool" >/dev/null || { echo "lint: $tool is missing" >&2; exit 1; }
done
findings=$(mktemp)
trap 'rm -f "$findings"' EXIT
mapfile -t sources < <(git ls-files -co --exclude-standard '*.c' '*.h' | while read -r f; do [ -f "$f" ] && echo "$f"; done)
chosen=("${sources[@]}")
if [ -n "${LINT_SINCE:-}" ]; then
    python3 tests/lint/affected.py "$LINT_SINCE" "${sources[@]}" >"$findings" || exit 1
    mapfile -t chosen <"$findings"
    echo "lint: ${#chosen[@]} of ${#sources[@]} C files may be affected by changes since $LINT_SINCE"
fi
failed=0
only=" $* "
is_selected() { [[ $only =~ ^\ *$ || $only == *" $1 "* ]]; }

# Runs one check, and prints and counts its findings.
check() { # NAME COMMAND...
    local name=$1 begin=${EPOCHREALTIME/./} count
    is_selected "$name" || return
    shift
    "$@" >"$findings" 2>&1
    count=$(grep -c . "$findings")
    printf '  lint  %-12s %4d findings  %5d ms\n' "$name" "$count" $(((${EPOCHREALTIME/./} - begin) / 1000))
    [ "$count" = 0 ] || { sed 's/^/    /' "$findings" | head -80; failed=1; }
}

format() {
    printf '%s\n' "${chosen[@]}" | xargs -r -P "$(nproc)" -n 200 clang-format-22 --dry-run -Werror 2>&1 | grep 'error:' | sed 's/error: code should be clang-formatted.*/run: clang-format-22 -i on this file/' | sort -u -t: -k1,1
}
includes() { awk -f tests/lint/includes.awk $(find proxy ctl chaos examples -name module.mk) "${sources[@]}"; }
layers() { awk -f tests/lint/layers.awk "${sources[@]}"; }
banned() { awk -f tests/lint/banned.awk "${sources[@]}"; }
nodiscard() { awk -f tests/lint/nodiscard.awk "${sources[@]}"; }
kinds() { python3 tests/lint/kinds.py tests/lint/kinds.txt "${sources[@]}"; }
sizes() { LC_ALL=C awk -f tests/lint/sizes.awk tests/lint/exceptions.txt "${sources[@]}"; }
messages() {
    git ls-files 'chaos/*.c' 'ctl/*.c' 'proxy/*.c' | xargs python3 tests/lint/messages.py chaos/doc/TROUBLESHOOTING.md
}
libraries='cmocka jansson libcurl libmicrohttpd libfyaml libpq libnl-route-3.0 libpcap fuse3 libarchive zlib libmariadb'
packages=$(pkg-config --cflags $libraries 2>/dev/null)
cached() { # LINTER COMMAND...
    python3 -B tests/lint/cached.py \
        "$("$1" --version | grep -v 'Host CPU'; getconf GNU_LIBC_VERSION; pkg-config --modversion $libraries)" "${@:2}"
}
# The analyzer explores a tenth of its default number of nodes per function, which is five times as
# fast. Of 90 planted defects, it then finds 37 instead of 38.
nodes='--extra-arg=-Xclang --extra-arg=-analyzer-config --extra-arg=-Xclang --extra-arg=max-nodes=20000'
# Runs clang-tidy on the files listed on standard input. CHECKS is added to those in .clang-tidy.
tidy_some() { # CHECKS
    cached clang-tidy-22 clang-tidy-22 --quiet --warnings-as-errors='*' --checks="$1" $nodes {} -- -I. -D_GNU_SOURCE -std=c23 \
        --embed-dir=. --embed-dir=$stand_ins $packages |
        sed -E "/^\[.*\] Processing file |^ *[0-9]* \| |: note: /d; s|^$PWD/||"
}
# Lint needs no build, so blanks stand in for the embedded files that a build generates.
stand_ins=build/lint/generated
write_stand_ins() {
    local file
    for file in $(sed -n 's/^#embed "\([^"]*\)".*/\1/p' "${sources[@]}"); do
        [ -f "$file" ] || printf '%256s' '' | install -D -m 644 /dev/stdin "$stand_ins/$file"
    done
}
# The path-sensitive analyzer takes ten times as long as the other checks, so it skips the tests.
tidy() {
    write_stand_ins
    printf '%s\n' "${chosen[@]}" | grep '\.c$' | grep -v '^tests/' | tidy_some ''
    printf '%s\n' "${chosen[@]}" | grep '^tests/.*\.c$' | tidy_some '-clang-analyzer-*'
}
# Debian's cppcheck skips a C file with an attribute in double brackets, without a word. It therefore
# reads a copy without them. A variable with a cleanup function becomes static, which cannot leak.
plain=build/lint/plain
strip_attributes() { sed -i -E 's/\[\[gnu::cleanup\([a-z_0-9]+\)\]\]/static/g; s/\[\[[a-z_:]+\]\]//g' "$@"; }
static() {
    rm -rf $plain && mkdir -p $plain && cp --parents -t $plain "${sources[@]}" tests/lint/cppcheck.txt
    # Some options also silence cppcheck, so it must first find a known defect in C23.
    printf '%s\n' 'constexpr int N = 1;' 'enum e : char { E };' '[[nodiscard]]' \
        'int f(void) { [[gnu::cleanup(g)]] int *q; int *p = nullptr; return *p; }' >"$findings.c"
    strip_attributes "$findings.c" "${sources[@]/#/$plain/}"
    echo "$findings.c" | cppcheck_some | grep -q nullPointer || echo 'cppcheck misses a null dereference'
    rm "$findings.c"
    printf '%s\n' "${chosen[@]}" | grep -E '^(proxy|ctl|chaos|examples|tests/lib)/.*\.c$' | cppcheck_some
}
# Runs cppcheck on the files listed on standard input.
cppcheck_some() {
    cached cppcheck env -C $plain cppcheck --quiet --error-exitcode=1 --std=c11 --enable=warning,portability --inline-suppr \
        --suppressions-list=tests/lint/cppcheck.txt --template='{file}:{line}: {message} [{id}]' \
        --include=tests/lint/cppcheck.h -j 2 -I. -D_GNU_SOURCE {} 2>&1
}
shell() {
    local script
    for script in $(git ls-files '*.sh' .ci ':!*.txt' ':!*Dockerfile'); do
        case $(head -1 "$script") in *bash*) bash -n "$script" ;; *) sh -n "$script" ;; esac
    done 2>&1
    git ls-files '*.js' | xargs -n 1 node --check 2>&1
}
typescript() {
    local tools=build/node/node_modules/.bin
    $tools/tsc --project tests/browser/tsconfig.json --pretty false
    git ls-files -co --exclude-standard '*.ts' | xargs $tools/eslint --config build/node/eslint.config.mjs
}
# Python files outside tests/ are also type-checked.
python() {
    git ls-files '*.py' | xargs flake8 --max-line-length 100 2>&1
    git ls-files '*.py' | grep -v '^tests/' | xargs -n 1 mypy --strict --no-error-summary 2>&1
}
# A module with dependencies is only checked for its layout.
golang() {
    git ls-files -co --exclude-standard '*.go' | xargs gofmt -l 2>&1 | sed 's/$/: run gofmt -w on this file/'
    (cd examples/fixtures/go && CGO_ENABLED=0 go vet . 2>&1)
}
# The tests compile these files with all warnings of javac.
checkstyle() {
    local pom=tests/lint/checkstyle-pom.xml jars=$PWD/build/checkstyle
    if ! cmp -s $pom "$jars/pom.xml"; then
        rm -rf "$jars"
        mvn -B -q -Dstyle.color=never -f $pom dependency:copy-dependencies -DoutputDirectory="$jars" || return
        cp $pom "$jars/pom.xml"
    fi
    git ls-files -co --exclude-standard 'examples/*.java' |
        xargs java -cp "$jars/*" com.puppycrawl.tools.checkstyle.Main -c tests/lint/checkstyle.xml 2>&1 |
        grep -v '^Starting audit\|^Audit done'
}

check format format
check includes includes
check layers layers
check banned banned
check nodiscard nodiscard
check kinds kinds
check sizes sizes
check messages messages
check shell shell
! is_selected typescript || tests/npm-install.sh tests/browser/tools build/node || exit 1
if is_selected typescript && [ -f build/node/skipped ]; then
    echo "  lint  typescript   SKIPPED: $(cat build/node/skipped)"
else
    check typescript typescript
fi
check python python
check go golang
check java checkstyle
check cppcheck static
[ "${LINT_FAST:-0}" = 1 ] || check clang-tidy tidy
if [ "$failed" = 0 ]; then echo 'lint: clean'; else echo 'lint: see the findings above' >&2; fi
exit $failed
