#!/bin/bash
# This is the section lab-adopted, which labs.sh sources. It measures a veth pair with neither, one
# or both ends adopted, by each method. The eBPF method needs root.

adopted_targets=('not adopted' 'ebpf, one end' 'ebpf, both ends' 'nftables, one end' 'nftables, both ends')

peer_adopted() {
    local target
    veth adopted pair || return 1
    adopted_pids=("${lab_pid[near]}" "${lab_pid[far]}")
    for target in "${adopted_targets[@]}"; do port[$target]=$sink; done
}

adopt() { # TARGET
    local count=2
    [[ $1 != *'one end' ]] || count=1
    lab_severd adopting --adopt-by "${1%,*}" &&
        request POST "$lab_control" /v1/adopted "{\"targets\": $(lab_names "${adopted_pids[@]:0:count}")}" >/dev/null
}

measure_lab-adopted() {
    if [ "$1" = 'not adopted' ] || adopt "$1"; then
        # shellcheck disable=SC2046,SC2086
        measure lab-adopted "$1" throughput -r ${ends[adopted]} -c "$sink" -s "${seconds}s" $(of_peer adopting)
        # shellcheck disable=SC2086
        measure lab-adopted "$1" roundtrip ${ends[adopted]} -c "$sink" -s "${seconds}s"
    else
        record note "$1" refused 1
    fi
    stop adopting
}
