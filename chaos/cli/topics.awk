# Converts the entries of STEPS.md and EXPECTATIONS.md to text for `sever help`. An entry is a section
# whose "###" heading begins with a lowercase letter. The variable `kind` says what a page describes.
# For each entry, the output has the kind, the name and the text. A form feed ends each of them.
#
# With kind=section, every heading begins an entry, which has a location, a heading, keywords and a
# text. keywords.txt must come first, with kind=keywords.

# Removes the markup. A link to another page keeps the name of that page.
function plain(text,    link, label) {
    while (match(text, /\[[^][]*\]\([^() ]*\)/)) {
        label = link = substr(text, RSTART + 1, RLENGTH - 2)
        sub(/\]\(.*/, "", label)
        sub(/.*[(\/]/, "", link)
        sub(/#.*/, "", link)
        if (link ~ /\.md$/ && link != label)
            label = label " (" link ")"
        text = substr(text, 1, RSTART - 1) label substr(text, RSTART + RLENGTH)
    }
    gsub(/\*\*/, "", text)
    return text
}

# Prints a line. Blank lines are held back, so that no entry ends with one.
function put(line) {
    print (has_gap ? "\n" : "") line
    has_gap = 0
}

function wrap(text, line, indent,    words, count, i) {
    count = split(plain(text), words, " ")
    line = line words[1]
    for (i = 2; i <= count; i++) {
        if (length(line words[i]) >= 88) {
            put(line)
            line = indent words[i]
        } else
            line = line " " words[i]
    }
    if (count)
        put(line)
}

function end_paragraph() {
    wrap(paragraph, "", paragraph ~ /^ *(-|[0-9]+\.) / ? "  " : "")
    paragraph = ""
}

function end_entry() {
    end_paragraph()
    if (name)
        printf "\f"
    name = has_gap = 0
}

# The anchor is that of the HTML manual, which numbers a repeated heading.
function begin_section(heading,    anchor) {
    anchor = tolower(heading)
    sub(/^#+ /, "", anchor)
    gsub(/[^a-z0-9_ -]/, "", anchor)
    gsub(/ /, "-", anchor)
    name = page "#" anchor
    if (seen[name]++)
        name = name "_" (seen[name] - 1)
    printf "%s\f%s\f%s\f", name, heading, keywords[name]
}

kind == "keywords" { keywords[$1] = keywords[$1] substr($0, length($1) + 1); next }
FNR == 1 { page = FILENAME; sub(/.*\//, "", page) }
/^<!--.*-->$/ { next }
kind == "section" && !in_code && /^#+ / { end_entry(); begin_section(plain($0)); next }
/^ *```/ { end_paragraph(); in_code = !in_code; next }
!in_code && /^##?#? / {
    end_entry()
    if (/^### [a-z]/) {
        name = substr($0, 5)
        printf "%s\f%s\f%s %s (from %s)\n", kind, name, kind ":", name, page
    }
    next
}
!name { next }
/^$/ { end_paragraph(); has_gap = 1; row = 0; next }
in_code { put("    " $0); next }
/^    / && paragraph == "" { put($0); next }
# A table becomes a list of terms. If it has more than two columns, their titles label the cells.
/^\|/ {
    gsub(/\\\|/, " or ")
    columns = split($0, cells, / *\| */) - 1
    if (++row == 1)
        split($0, titles, / *\| */)
    if (row > 2)
        wrap(cells[2], "  ", "  ")
    for (c = columns; row > 2 && c >= 3; c--)
        if (cells[c] != "")
            wrap((columns > 3 && titles[c] != "meaning" && cells[c] !~ /^required/ ? \
                  titles[c] ": " : "") cells[c], "      ", "      ")
    next
}
/^ *(-|[0-9]+\.) / { end_paragraph() }
{ sub(/^#+ /, ""); paragraph = paragraph " " $0 }
END { end_entry() }
