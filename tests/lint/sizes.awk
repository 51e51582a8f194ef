# Limits functions to 70 lines, files to 900 lines (aim for 400), and comments to 100 columns.
# clang-format limits the other lines. The first argument lists exceptions as "<path>[:<function>]
# <reason>".
BEGIN { function_max = 70; file_max = 900 }
FNR == 1 { file_number++ }
file_number == 1 { if ($0 !~ /^#/ && NF > 1) excepted[$1] = 1; next }
FNR == 1 { finish(); file = FILENAME; lines = 0; candidate = "" }
{ lines += $0 != "[[nodiscard]]" }
/^ *(\/\*|\*)/ && length($0) > 100 {
    line = $0
    # UTF-8 continuation bytes take no column.
    gsub(/[\200-\277]/, "", line)
    if (length(line) > 100)
        print FILENAME ":" FNR ": a comment of more than 100 columns"
}
{ sub(/^\[\[[^]]*\]\] /, "") }
/^[A-Za-z_].*\(/ && !/;[ ]*$/ && !/^(typedef|struct|enum|union|#)/ { candidate = $0 }
/^(struct|enum|union) [a-z_ *]+\(/ && !/;[ ]*$/ { candidate = $0 }
/^\{/ && candidate != "" { begin = FNR; name = candidate; sub(/\(.*/, "", name); sub(/.*[ *]/, "", name) }
/^\}/ && begin {
    if (FNR - begin - 1 > function_max && !((file ":" name) in excepted))
        print file ":" begin ": " name " has " FNR - begin - 1 " lines (" function_max " at most)"
    begin = 0; candidate = ""
}
function finish() {
    if (file != "" && lines > file_max && !(file in excepted))
        print file ":1: " lines " lines (" file_max " at most)"
}
END { finish() }
