package supervise

import (
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
)

const (
	// logTailBytes is how much of a log's tail is searched for the reason that a member exited. It allows for
	// long stack traces.
	logTailBytes = 1 << 20
	// maxCauseRunes is the length at which a printed exit reason is truncated. The full text is in the log.
	maxCauseRunes = 600
)

// Log is the part of a log file that was written after a call to FollowLog.
type Log struct {
	path string
	from int64 // the file's size at that time
}

// FollowLog returns a Log that begins at the current end of the file at path, which need not exist yet.
func FollowLog(path string) Log {
	info, err := os.Stat(path)
	if err != nil {
		return Log{path: path}
	}
	return Log{path: path, from: info.Size()}
}

// Read returns the last logTailBytes of l, or "" if the file cannot be read.
func (l Log) Read() string {
	log, err := os.Open(l.path)
	if err != nil {
		return ""
	}
	defer func() { _ = log.Close() }()
	info, err := log.Stat()
	if err != nil {
		return ""
	}
	tail, err := io.ReadAll(io.NewSectionReader(log, max(l.from, info.Size()-logTailBytes), logTailBytes))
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
