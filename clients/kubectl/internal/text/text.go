// Package text formats the commands' output: lines, tables, JSON and spelling suggestions.
package text

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// SanitizeLine turns untrusted text from the cluster into a single line, so that it cannot pose as a line of the
// plugin's own output. It also removes control and format characters, such as bidirectional overrides.
func SanitizeLine(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case unicode.IsControl(r) || unicode.Is(unicode.Cf, r):
			return -1
		}
		return r
	}, text)
}

// PrintLinef formats, sanitizes and prints one line.
func PrintLinef(out io.Writer, format string, arguments ...any) {
	fmt.Fprintln(out, strings.TrimRight(SanitizeLine(fmt.Sprintf(format, arguments...)), " "))
}

// PrintTable prints rows in aligned columns. A column whose cells are all empty is omitted.
func PrintTable(out io.Writer, indent string, rows [][]string) {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], cellWidth(cell))
		}
	}
	for _, row := range rows {
		line := indent
		for i, cell := range row {
			if widths[i] > 0 {
				line += cell + strings.Repeat(" ", widths[i]-cellWidth(cell)+2)
			}
		}
		PrintLinef(out, "%s", line)
	}
}

func cellWidth(cell string) int { return utf8.RuneCountInString(SanitizeLine(cell)) }

// PrintJSON prints a value as indented JSON.
func PrintJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// AbbreviateList joins names with commas. It cuts a long list off with "and N more".
func AbbreviateList(names []string) string {
	const maxNames = 8
	if len(names) <= maxNames {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
}

// ClosestMatch returns the name that the user probably meant to type, or "".
func ClosestMatch(typed string, names []string) string {
	typed = strings.ToLower(typed)
	best, minDistance := "", max(1, len(typed)/3)+1
	for _, name := range names {
		if d := editDistance(typed, name); d < minDistance {
			best, minDistance = name, d
		}
	}
	prefixMatch := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, typed) })
	if best == "" && len(typed) >= 3 && prefixMatch >= 0 {
		return names[prefixMatch]
	}
	return best
}

// SuggestionSuffix returns the end of an error message about an unknown name: "; did you mean ...?", or else the
// existing names.
func SuggestionSuffix(typed string, names []string) string {
	if nearest := ClosestMatch(typed, names); nearest != "" {
		return "; did you mean " + nearest + "?"
	} else if len(names) > 0 {
		return "; there are: " + AbbreviateList(names)
	}
	return ""
}

// editDistance counts the insertions, deletions, substitutions and adjacent transpositions that turn a into b.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				d[i][j] = 1 + min(d[i-2][j-2], d[i-1][j], d[i][j-1], d[i-1][j-1])
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
		}
	}
	return d[len(a)][len(b)]
}
