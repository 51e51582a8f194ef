#!/bin/bash
# Implements the steps of action.yml that install Sever. The runner has downloaded the whole source
# tree with the action, so a revision that is not a release can be built from it.
#   usage: install.sh FUNCTION
set -euo pipefail
tree=$(realpath "$(dirname "$0")/../../..")

die() { echo "::error::$*"; exit 1; }

# The runner's download has no .git directory, but Git has written its commit into a file.
print_commit() {
    { git --git-dir "$tree/.git" rev-parse HEAD || cat "$tree/.ci/commit"; } 2>/dev/null |
        grep -oE '^[0-9a-f]{12}' || :
}

compute_key() {
    local hash key
    [[ $INPUT_VIRTUAL =~ ^(true|false)$ ]] || die "The input 'virtual' must be true or false."
    [[ $INPUT_VIRTUAL == false || $(uname -m) == x86_64 ]] ||
        die "Virtual time needs an x86-64 runner. Choose one, or omit 'virtual' and --virtual."
    hash=$(cd "$tree" && {
        print_commit
        echo "$INPUT_VIRTUAL"
        find Makefile .ci chaos ctl examples proxy -type f -exec sha256sum {} + | LC_ALL=C sort
    } | sha256sum)
    key=sever-$(uname -m)-${hash:0:32}
    printf 'key=%s\ndirectory=%s\n' "$key" "$RUNNER_TEMP/$key" >>"$GITHUB_OUTPUT"
    if [[ $ACTION_REF =~ ^v([0-9][0-9A-Za-z.-]*)$ ]]; then
        printf 'release=%s/%s/releases/download/%s/sever-%s-%s.tar.gz\n' "$GITHUB_SERVER_URL" \
            "$ACTION_REPOSITORY" "$ACTION_REF" "${BASH_REMATCH[1]}" "$(uname -m)" >>"$GITHUB_OUTPUT"
    fi
}

matches_checksum() { [ "$(sha256sum <"$1" | cut -c -64)" = "$(cut -c -64 <"$1.sha256")" ]; }

# The checksum is verified here too, so that a damaged file never enters the cache.
download() {
    local archive=$CACHE_DIRECTORY/${RELEASE_URL##*/}
    curl --fail --fail-early --silent --show-error --location --max-time 300 --create-dirs \
        --output "$archive" "$RELEASE_URL" --output "$archive.sha256" "$RELEASE_URL.sha256" &&
        matches_checksum "$archive" && return
    rm -f "$archive" "$archive.sha256"
    echo "::warning::Sever's release could not be downloaded intact, so it is built from source."
    return 1
}

obtain() {
    if [ -n "$RELEASE_URL" ] && download; then return; fi
    command -v docker >/dev/null ||
        die "Building Sever needs Docker. In a job without it, set the input 'archive'."
    DOCKER_BUILDKIT=1 docker build --file "$tree/.ci/Dockerfile" --target archive \
        --build-arg "COMMIT=$(print_commit)" --build-arg "VIRTUAL=$INPUT_VIRTUAL" \
        --output "$CACHE_DIRECTORY" "$tree"
}

unpack() {
    local prefix archive=${INPUT_ARCHIVE:-$(echo "$CACHE_DIRECTORY"/sever-*.tar.gz)}
    [ -f "$archive" ] || die "The input 'archive' does not name a file."
    if [ -f "$archive.sha256" ]; then
        matches_checksum "$archive" || die "Sever's archive does not match its checksum."
    fi
    prefix=$(mktemp -d "$RUNNER_TEMP/sever-XXXXXX")
    chmod 755 "$prefix" # Nodes may run as other users.
    tar -xz -C "$prefix" --strip-components=1 <"$archive"
    "$prefix/bin/sever" --version
    echo "$prefix/bin" >>"$GITHUB_PATH"
}

# Ubuntu 24.04 gives an ordinary user no capabilities in a user namespace, and labs need them. The
# setting affects the whole machine, so it is changed only on a runner that ends with the job.
allow_user_namespaces() {
    local setting=kernel.apparmor_restrict_unprivileged_userns
    [ "$(sysctl -n $setting 2>/dev/null)" = 1 ] || return 0
    if [ "${RUNNER_ENVIRONMENT:-}" != github-hosted ] || ! sudo -n sysctl -w $setting=0; then
        echo "::warning::Labs need root on this runner until you set sysctl $setting=0 on it."
    fi
}

[ "$(uname)" = Linux ] || die 'Sever needs a Linux runner.'
"$1"
