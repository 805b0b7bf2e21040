package ssh

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
)

// This file separates a command's output from whatever the login prints, such as a greeting in .bashrc.
//
// Over ssh, the login shell prints a marker before it runs the command. Other programs may not use a shell on
// the host, so for them, the start of the output is recognized by its format.

const (
	marker = "tidalctl-output-begins"
	// printMarker runs sh, because the login shell may have a different syntax for redirection, as csh does.
	printMarker = "sh -c 'echo " + marker + " && echo " + marker + " >&2'"

	// A tar header has tarMagic at tarMagicOffset.
	tarMagic       = "ustar"
	tarMagicOffset = 257
)

var (
	markerLine = regexp.MustCompile(marker + `\r?\n`)
	jsonFlag   = regexp.MustCompile(` (-o|--output)[ =]?jsonl?( |$)`)
)

// withMarker makes the ssh command prefix in words print the marker on stdout and stderr. The marker is
// printed outside of sudo, so it needs no sudoers rule.
//
// The command runs only if the marker could be printed. A login that resumes after the connection was closed
// therefore changes nothing.
func withMarker(words []string) []string {
	at := remoteCommandAt(words)
	prelude := []string{printMarker, "&&"}

	// exec skips the shell's exit trap, which could print a farewell. LANGUAGE selects the messages that
	// refusalIn recognizes. Neither can precede arbitrary shell syntax from the operator.
	if at == len(words) || is(words[at], "sudo") {
		prelude = append(prelude, "exec", "env", "LANGUAGE=en")
	}
	return slices.Concat(words[:at], prelude, words[at:])
}

// skipToArchive drops any text before the first tar header in output.
func skipToArchive(output []byte) []byte {
	// A greeting could contain the magic too, but no NUL, which pads the header's first field.
	padding := max(bytes.IndexByte(output, 0), 0)
	magic := bytes.Index(output[padding:], []byte(tarMagic))
	start := padding + magic - tarMagicOffset
	if magic < 0 || start < 0 {
		return output
	}
	return output[start:]
}

// printsJSON reports whether command asks tidalctl for JSON output.
func printsJSON(command []string) bool {
	return jsonFlag.MatchString(strings.Join(command, " "))
}

// skipToJSON drops any text before the JSON objects or arrays with which output ends.
func skipToJSON(output []byte) []byte {
	for i, c := range output {
		opens := c == '{' || c == '['
		if opens && isJSONStream(output[i:]) {
			return output[i:]
		}
	}
	return output
}

func isJSONStream(text []byte) bool {
	values := json.NewDecoder(bytes.NewReader(text))
	for {
		if err := values.Decode(new(json.RawMessage)); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}
