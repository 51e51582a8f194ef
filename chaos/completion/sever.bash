# Bash completion for sever. Source this file, or install it as
# /usr/share/bash-completion/completions/sever.
#
# The commands, options, topics, lessons and examples come from sever's help. Where nothing is offered, bash
# completes the name of a file.

# Prints the first word of each indented row of the help, such as a command or an option.
_sever_rows() { # [COMMAND]
    sever "$@" --help 2>/dev/null </dev/null |
        sed -n -E 's/^  (-., |    )?(--[-a-z0-9]+)( .*)?$/\2/p; s/^  ([a-z][-a-z0-9]*) .*/\1/p'
}

# Prints the topics in these lists, with their spaces quoted.
_sever_topics() { # LIST...
    local list
    for list; do sever help "$list"; done | sed 's/ /\\ /g'
}

_sever_words() { # COMMAND PREVIOUS-WORD WORD
    case $1:$2:$3 in
    *:--network:*) printf '%s\n' routes lab ;;
    init:--client:*) printf '%s\n' program shell http ;;
    *:*:-*) _sever_rows "$1" | grep -e '^--' ;;
    help:help:*) _sever_rows && printf '%s\n' steps expectations && _sever_topics steps expectations ;;
    help:step:* | help:expectation:*) _sever_topics "$2s" ;;
    lesson:lesson:*) _sever_rows lesson | grep -v -e '^-' && echo all ;;
    init:init:*)
        sever init --help | sed -n '/^SYSTEM is/,/^$/s/^  \([^ ]*\).*/\1/p'
        ;;
    esac
}

_sever() {
    local i line word=${COMP_WORDS[COMP_CWORD]} offered=
    COMPREPLY=()
    for ((i = 1; i < COMP_CWORD; i++)); do
        [ "${COMP_WORDS[i]}" = -- ] && return 0 # The rest is another program's command line.
    done
    if [ "$COMP_CWORD" = 1 ]; then
        offered=$(_sever_rows && printf '%s\n' --help --version)
    elif _sever_rows | grep -qxF -e "${COMP_WORDS[1]}"; then
        offered=$(_sever_words "${COMP_WORDS[1]}" "${COMP_WORDS[COMP_CWORD - 1]}" "$word")
    fi
    while IFS= read -r line; do
        [[ $line && $line == "$word"* ]] && COMPREPLY+=("$line")
    done <<<"$offered"
    return 0
}
complete -o bashdefault -o default -F _sever sever
