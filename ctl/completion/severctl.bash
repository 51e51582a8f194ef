# Bash completion for severctl. Source this file, or install it as
# /usr/share/bash-completion/completions/severctl.
#
# The commands, options and fault types come from `severctl help`, and the names from severd.
# Somebody else may have chosen those names, so they are compared and quoted, but never expanded.
# A name that contains a quote or a backslash is not offered.

# Prints the lines under a heading of severctl's help, without their indentation.
_severctl_section() { # HEADING [COMMAND]
    severctl help ${2:+"$2"} 2>/dev/null | sed -n "/^$1.*:\$/,/^\$/s/^  //p"
}

# Prints the names in one of severd's lists. It uses the command line's --url, or its --kube options.
_severctl_names() { # COMMAND KEY
    local i url=()
    for ((i = 1; i < cword; i++)); do
        case ${words[i]} in
        --url | -n | --namespace | --context | --kubeconfig | --ruleset) url+=("${words[@]:i:2}") ;;
        --kube | --url=* | --namespace=* | --context=* | --kubeconfig=* | --ruleset=*) url+=("${words[i]}") ;;
        esac
    done
    severctl "$1" --json "${url[@]}" 2>/dev/null | sed -n "s/^ *\"$2\": \"\([^\"\\\\]*\)\",\{0,1\}\$/\1/p"
}

# Offers the lines of standard input that continue the current word, quoted for the shell. Bash
# replaces only what follows the word's last : or =.
_severctl_offer() {
    local line kept=${word%"${word##*[:=]}"}
    while IFS= read -r line; do
        printf -v line %q "$line"
        [ "${line:0:${#word}}" = "$word" ] && COMPREPLY+=("${line#"$kept"}")
    done
}

# Bash also splits words at : and =, so a URL arrives in pieces. This joins them in `words`.
_severctl_join() {
    local i joined=
    words=() cword=0
    for ((i = 0; i <= COMP_CWORD; i++)); do
        if [ $i -gt 0 ] && [[ $joined || ${COMP_WORDS[i]} == [:=] ]]; then
            words[cword]+=${COMP_WORDS[i]}
        else
            cword=${#words[@]}
            words[cword]=${COMP_WORDS[i]}
        fi
        joined=
        [[ ${COMP_WORDS[i]} == [:=] ]] && joined=1
    done
}

_severctl_words() { # COMMAND
    case $1 in
    nodes) printf '%s\n' add remove; _severctl_names nodes name ;;
    routes) printf '%s\n' add remove enable disable; _severctl_names routes name ;;
    faults) printf '%s\n' add set remove clear; _severctl_section Types faults | tr -s ', ' '\n'; _severctl_names faults name ;;
    tables) printf '%s\n' add remove; _severctl_names tables name ;;
    regions) printf '%s\n' clear; compgen -f -- "$word" ;;
    heal) _severctl_names partitions name ;;
    clock) printf '%s\n' drift freeze strobe every step after slew reset; _severctl_names nodes name ;;
    lab) printf '%s\n' up add remove restart exec port status connections down; _severctl_names nodes name ;;
    power-off) echo all; _severctl_names nodes name ;;
    disk) printf '%s\n' all slow-{read,write,fsync} full {write,fsync}-error none corrupt truncate; _severctl_names nodes name ;;
    '' | help) _severctl_section Commands | cut -d' ' -f1 ;;
    links | release | capture | cut | split | isolate | exec) _severctl_names nodes name ;;
    loss) printf '%s\n' gilbert-elliott markov every; _severctl_names nodes name ;;
    *) [[ $(severctl help "$1" 2>/dev/null) == *'LINK is '* ]] && _severctl_names nodes name ;;
    esac
}

_severctl() {
    local words cword i command=''
    _severctl_join
    local word=${words[cword]} before=${words[cword - 1]}
    COMPREPLY=()
    for ((i = 1; i < cword; i++)); do
        case ${words[i]} in
        --url | -n | --namespace | --context | --kubeconfig | --ruleset | --host-timeout) ((i++)) ;;
        -*) ;;
        *) command=${words[i]}; break ;;
        esac
    done
    case $before in
    --direction) _severctl_offer < <(printf '%s\n' both upstream downstream) ;;
    --distribution) _severctl_offer < <(printf '%s\n' uniform normal pareto paretonormal) ;;
    --from | --to) _severctl_offer < <(_severctl_names nodes name) ;;
    --kubeconfig) compopt -o default 2>/dev/null ;;
    --context) _severctl_offer < <(kubectl config get-contexts --output=name 2>/dev/null) ;;
    -n | --namespace | --ruleset | --host-timeout) ;;
    --route) _severctl_offer < <(_severctl_names routes name) ;;
    *)
        if [[ $word == -* ]]; then
            _severctl_offer < <({
                _severctl_section Options "$command"
                [[ $command && " ${words[*]} " == *' --kube '* ]] && _severctl_section 'Options with'
            } | cut -d' ' -f1)
        elif [ "$command" = apply ] || [ "$command" = save ] || [ "$before" = --table ]; then
            compopt -o default 2>/dev/null # Let bash complete and quote file names.
        else
            _severctl_offer < <(_severctl_words "$command")
        fi
        ;;
    esac
}
complete -F _severctl severctl
