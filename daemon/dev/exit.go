package dev

import (
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
)

const (
	// exitConfig is tidald's exit code (EX_CONFIG) for a startup error that an operator must fix.
	exitConfig = 78
	// logTailBytes is how much of a log's tail is searched for the reason that a member exited. It allows for
	// long stack traces.
	logTailBytes = 1 << 20
	// maxCauseRunes is the length at which a printed exit reason is truncated. The full text is in the log.
	maxCauseRunes = 600
)

// endedError means that a member exited before the cluster was ready, and will not be restarted.
type endedError struct {
	text     string
	hasCause bool // text includes the cause from the member's log
}

func (e *endedError) Error() string { return e.text }

// readLog returns the tail of the log at path, or "" if it cannot be read. It skips everything before the
// offset from, where the latest process's output begins.
func readLog(path string, from int64) string {
	log, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = log.Close() }()
	info, err := log.Stat()
	if err != nil {
		return ""
	}
	tail, err := io.ReadAll(io.NewSectionReader(log, max(from, info.Size()-logTailBytes), logTailBytes))
	if err != nil {
		return ""
	}
	return string(tail)
}

// causeIn extracts tidald's fatal error, or the first line of a panic, from output and returns it as one
// printable line. It ignores ordinary log lines, because the last thing that a killed process logged does not
// explain why it died.
func causeIn(output string) string {
	lines := strings.Split(output, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			return oneLine(lines[i : i+1])
		}
		if first, ok := strings.CutPrefix(line, "error: "); ok { // Joined errors continue on the following lines.
			lines[i] = first
			return oneLine(slices.DeleteFunc(lines[i:], func(l string) bool { return l == "" || strings.HasPrefix(l, "time=") }))
		}
	}
	return ""
}

func oneLine(lines []string) string {
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	text := []rune(strings.ReplaceAll(strings.Join(lines, "; "), ":; ", ": "))
	for i, r := range text {
		if !unicode.IsPrint(r) {
			text[i] = unicode.ReplacementChar
		}
	}
	if len(text) > maxCauseRunes {
		return string(text[:maxCauseRunes]) + "…"
	}
	return string(text)
}
