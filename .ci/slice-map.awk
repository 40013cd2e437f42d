# Looks up paths in .ci/slice-map: awk -f slice-map.awk slice-map -
# For each path on the standard input that has slices, prints the path, a tab, and the slices with commas.
# With -v unused=1, prints the patterns that apply to none of the paths instead.

function regex(glob) {
    gsub(/[.]/, "[.]", glob)
    gsub(/[*]/, ".*", glob)
    return "^" glob "([.][a-z]+)?$"
}

NR == FNR {
    if ($0 ~ /^\[/) {
        folder = $0 == "[.]" ? "" : substr($0, 2, length($0) - 2) "/"
    } else if ($0 !~ /^#/) {
        for (field = 2; field <= NF; field++) {
            rules++
            folders[rules] = folder
            globs[rules] = $field
            regexes[rules] = regex($field)
            slices[rules] = substr($1, 1, length($1) - 1)
        }
    }
    next
}

{
    for (rule = 1; rule <= rules; rule++) {
        prefix = length(folders[rule])
        if (substr($0, 1, prefix) == folders[rule] && substr($0, prefix + 1) ~ regexes[rule]) {
            used[rule] = 1
            if (!unused) print $0 "\t" slices[rule]
            break
        }
    }
}

END {
    for (rule = 1; unused && rule <= rules; rule++) {
        if (!(rule in used)) print folders[rule] globs[rule]
    }
}
