package dev

import (
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
)

const (
	// exitConfig is the exit code of a member that cannot start until an operator has corrected something.
	exitConfig = 78
	// logTailBytes is how much of a log is searched for the cause of an exit. The stacks after a crash can be long.
	logTailBytes = 1 << 20
	// maxCauseRunes bounds a cause as it is printed; the log has all of it.
	maxCauseRunes = 600
)

// endedError means that a member exited before the cluster was ready, and will not be restarted.
type endedError struct {
	text     string
	hasCause bool // text includes the cause from the member's log
}

func (e *endedError) Error() string { return e.text }

// readLog returns the end of a member's log, but nothing before the offset from, where the output of its last process begins.
// It returns "" if the log cannot be read.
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

// causeIn finds the final error of tidald, or the first line of a crash, in the output of a process, and returns it as
// one printable line. Ordinary log lines are never a cause: the last one before a kill has nothing to do with the kill.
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
