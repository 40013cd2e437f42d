package cli

import (
	"io"
	"regexp"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// TerminalWriter returns a writer that inserts the user's connection flags into each kubectl command in the text. It
// also strips control characters, because some messages come from pods. Each write must consist of whole lines.
func (s *Session) TerminalWriter(out io.Writer) io.Writer { return terminalWriter{s, out} }

type terminalWriter struct {
	session *Session
	out     io.Writer
}

func (t terminalWriter) Write(text []byte) (int, error) {
	_, err := io.WriteString(t.out, strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.IsControl(r) {
			return -1
		}
		return r
	}, insertConnectionFlags(string(text), t.session.ConnectionFlags())))
	return len(text), err
}

var (
	// kubectlCommandPattern matches the start of a kubectl command. Its first group includes "holdfast", because flags
	// must follow a plugin's name.
	kubectlCommandPattern = regexp.MustCompile(`\b(kubectl(?: holdfast)?) ([\w-]+)`)
	shellSafePattern      = regexp.MustCompile(`^[\w@%+=:,./-]*$`)
)

// insertConnectionFlags inserts flags into each kubectl command in a text, including those in the operator's messages.
func insertConnectionFlags(text, flags string) string {
	return kubectlCommandPattern.ReplaceAllStringFunc(text, func(start string) string {
		parts := kubectlCommandPattern.FindStringSubmatch(start)
		// Leave two kinds of command unchanged. One with --context targets another cluster, and "kubectl debug" appears
		// only in explanations, not as a command to run.
		if parts[2] == "--context" || parts[2] == "debug" {
			return start
		}
		return parts[1] + flags + " " + parts[2]
	})
}

// ConnectionFlags returns the flags with which the user has selected a cluster and an identity, quoted for a shell and
// each with a leading space. A token or password is replaced by a shell variable.
func (s *Session) ConnectionFlags() (options string) {
	s.connectionFlags.VisitAll(func(option *pflag.Flag) {
		if !option.Changed || option.Name == "namespace" {
			return
		}
		values := []string{option.Value.String()}
		if several, ok := option.Value.(pflag.SliceValue); ok {
			values = several.GetSlice()
		}
		for _, value := range values {
			if option.Name == "token" || option.Name == "password" {
				value = `"${` + strings.ToUpper(option.Name) + `:?}"`
			} else if !shellSafePattern.MatchString(value) {
				value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
			}
			options += " --" + option.Name + "=" + value
		}
	})
	return options
}
