# shellcheck shell=bash disable=SC2154
# This is the section `raft` of run.sh. Each part runs on a new cluster, which raft.c starts.

measure_raft_part() { # SYSTEM PROGRAM PART
    local directory=$work/raft program client_port peer_port metric value
    printf 'bench: %-11s round %d  %s, %s\n' raft "$round" "$1" "$3" >&2
    program=$(realpath "$2")
    new_port client_port
    new_port peer_port
    mkdir "$directory"
    # There are eight loads in a round, so each gets half of the usual time.
    env -C "$directory" "$(realpath "$build/bench/raft")" "$1" "$program" "$client_port" "$peer_port" \
        "$(awk -v seconds="$seconds" 'BEGIN { print seconds / 2 }')" "$3" >"$work/measured" &
    generator=$!
    if wait "$generator"; then
        while read -r metric value; do record raft "$1" "$metric" "$value"; done <"$work/measured"
    else
        record raft "$1" failed 1
        tail -n 5 "$directory"/*.log | sed 's/^/    | /' >&2
    fi
    generator=
    rm -rf "$directory"
}

measure_raft() { # SYSTEM
    local program=$build/bin/raftkv
    if [ "$1" = etcd ] && ! program=$(command -v "${ETCD_SERVER:-etcd}"); then
        record note etcd absent 1
        return
    fi
    measure_raft_part "$1" "$program" speed
    measure_raft_part "$1" "$program" failover
    [ "$round" = 1 ] || return 0
    measure_raft_part "$1" "$program" snapshot
    [ "$1" = etcd ] || [ "${BENCH_ENDURANCE:-0}" = 0 ] || measure_raft_part "$1" "$program" endurance
}
