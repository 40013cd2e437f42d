package main

import (
	"bytes"
	"io"
	"unicode"
)

// printable removes control characters. Pods write some of the messages that the plugin shows, and must not steer the
// terminal.
type printable struct{ out io.Writer }

func (p printable) Write(text []byte) (int, error) {
	_, err := p.out.Write(bytes.Map(func(r rune) rune {
		if r != '\n' && unicode.IsControl(r) {
			return -1
		}
		return r
	}, text))
	return len(text), err
}
