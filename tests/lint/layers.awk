# Checks that the rest of chaos/cluster reaches local/ only through tables of operations, and that
# the headers for images and settings keep struct real_cluster opaque. The arguments are the sources.
FILENAME !~ /^chaos\/cluster\// { next }
FILENAME ~ /\/(local\/image[a-z_]*\.h|node_settings\.[ch])$/ && /^#include "chaos\/cluster\// &&
    !/\/(image[a-z_]*|node_settings)\.h"/ {
    print FILENAME ":" FNR ": " $2 " may expose struct real_cluster"
}
FILENAME ~ /\/local\// {
    sub(/^\[\[[^]]*\]\] /, "")
    if (FILENAME ~ /\.c$/ && /^[a-z]/ && !/^(static|typedef|constexpr|enum [^=(]*\{)/ &&
        match($0, /[a-z_0-9]+(\(|\[| =)/)) {
        name = substr($0, RSTART)
        sub(/[^a-z_0-9].*/, "", name)
        definition[name] = FILENAME
    }
    next
}
/^#include "chaos\/cluster\/local\// { print FILENAME ":" FNR ": only local/ may include " $2 }
FILENAME ~ /\.c$/ && !/^ *\* / {
    line = $0
    gsub(/"[^"]*"|\/\*.*/, "", line)
    for (count = split(line, word, /[^A-Za-z_0-9]+/); count > 0; count--)
        use[word[count]] = FILENAME ":" FNR
}
END {
    for (name in definition)
        if (name in use)
            print use[name] ": " name " is defined in " definition[name] \
                ": use an operation of nodes.h or backend.h"
}
