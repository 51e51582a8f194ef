# Reports functions that fill a struct error and return a result, but are not [[nodiscard]]. The
# attribute belongs in the header, or on the first declaration of a static function. A function
# with a printf format only sets the error, and does not need it.
FILENAME ~ /^tests\// { nextfile }
FNR == 1 { declaration = previous = ""; delete seen }
declaration == "" && /^(\[\[|[a-z])[^={]*\(/ && !/^typedef/ { declaration = previous " "; line = FNR }
{ previous = /^\[\[[^ ]*\]\]$/ ? $0 : "" }
declaration == "" { next }
{ declaration = declaration " " $0 }
!/[;{]/ { next }
{
    head = declaration
    sub(/\(.*/, "", head)
    name = head
    sub(/.*[ *]/, "", name)
    gsub(/const struct error/, "", declaration)
    is_first = !seen[name]++ && (FILENAME ~ /\.h$/ || head ~ / static /)
    if (is_first && declaration ~ /\(.*struct error \*/ && declaration !~ /\.\.\.|__attribute__\(\(format/ &&
        head !~ / void [^*]*$|nodiscard/)
        print FILENAME ":" line ": " name " can fail, so write [[nodiscard]] above it"
    declaration = ""
}
