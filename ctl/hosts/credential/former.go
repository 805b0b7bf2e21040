package credential

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

// WithFormer returns f with a line for the replaced secret, inserted after the key whose secret is successor.
// It drops lines that have expired by now, and any duplicate left by an interrupted command.
func (f KeyFile) WithFormer(replaced former.Secret, successor string, now time.Time) KeyFile {
	secret, _ := replaced.Open(successor)

	var out strings.Builder
	for text := range strings.Lines(string(f)) {
		if earlier, err := former.Parse(text); err == nil {
			earlierSecret, opens := earlier.Open(successor)
			isRepeated := opens && earlierSecret == secret
			if isRepeated || !now.Before(earlier.Until) {
				continue
			}
		}

		if line, ok := parseKeyLine(text); ok && line.secret == successor {
			text = withLineFeed(text) + replaced.Line() + "\n"
		}
		out.WriteString(text)
	}
	return KeyFile(out.String())
}

// WithFormersOf returns f plus the lines in other that record previous secrets of f's keys. Those lines are
// comments, so merging two files would otherwise lose them.
func (f KeyFile) WithFormersOf(other KeyFile) KeyFile {
	successors := map[former.ID]bool{}
	for _, line := range f.lines() {
		successors[former.IDOf(line.secret)] = true
	}

	for text := range strings.Lines(string(other)) {
		secret, err := former.Parse(text)
		if err == nil && successors[secret.Successor] && !strings.Contains(string(f), strings.TrimSpace(text)) {
			f = KeyFile(withLineFeed(string(f)) + withLineFeed(text))
		}
	}
	return f
}

// HasFormerBeyond reports whether f records a previous secret that member has not loaded yet.
func (f KeyFile) HasFormerBeyond(member api.Setup) bool {
	for text := range strings.Lines(string(f)) {
		secret, err := former.Parse(text)
		if err != nil {
			continue
		}
		if has, known := member.HasFormerSecret(secret.Fingerprint()); known && !has {
			return true
		}
	}
	return false
}
