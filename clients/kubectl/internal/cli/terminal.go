package cli

import (
	"io"
	"regexp"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// TerminalWriter returns a writer that adds the user's Options to each kubectl command in a text. It also removes control
// characters, because pods write some of the messages. Each write must have whole lines.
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
	// A plugin's options must follow its name.
	kubectlCommandPattern = regexp.MustCompile(`\b(kubectl(?: holdfast)?) ([\w-]+)`)
	shellSafePattern      = regexp.MustCompile(`^[\w@%+=:,./-]*$`)
)

// insertConnectionFlags also completes the commands in the operator's messages.
func insertConnectionFlags(text, options string) string {
	return kubectlCommandPattern.ReplaceAllStringFunc(text, func(start string) string {
		parts := kubectlCommandPattern.FindStringSubmatch(start)
		// The first is for another cluster, and the second is only ever mentioned.
		if parts[2] == "--context" || parts[2] == "debug" {
			return start
		}
		return parts[1] + options + " " + parts[2]
	})
}

// ConnectionFlags returns the options with which the user has selected a cluster and an identity, for a shell. Each begins with a
// space. A variable takes the place of a secret.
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
