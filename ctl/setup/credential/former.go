package credential

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

// WithFormer returns f with the line of a replaced secret, after the key whose secret successor has taken over. It drops the lines that
// have expired at the time now, and an earlier line for the same replacement, which an interrupted command may have left.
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

// WithFormersOf returns f with the lines of other that keep a former secret of one of the keys in f. Those lines are comments, which a
// merge of two files would otherwise lose.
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

// HasFormerBeyond reports whether f has a former secret that a member with this setup has not read yet.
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
