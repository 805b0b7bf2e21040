package install

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// contentsFile, in the member's directory, stores the contents record from its last start.
const contentsFile = "started.json"

// contents holds hashes of the files that are read only at startup, as of the last time this command left the
// member running. Modification times are not enough, because tools rewrite files without changing them.
type contents struct {
	At time.Time `json:"at"`
	// Sums is keyed by path. The settings' hash excludes comments and the member list, which is hashed
	// separately in MembersSum.
	Sums       map[string]string `json:"sums"`
	MembersSum string            `json:"members_sum"`
}

// finding is the result of comparing a file with the version that a process read.
type finding int

const (
	unknown finding = iota
	same
	different
)

// contentsNow hashes the current files.
func (l *launch) contentsNow() contents {
	c := contents{At: time.Now(), Sums: map[string]string{}}
	for _, path := range l.filesOfStart() {
		text, _ := os.ReadFile(path) // A file that is missing sets nothing, like an empty one.
		if path == l.settingsPath() {
			list, _ := memberlist.Cut(text) // If text is not valid YAML, Rest covers all of it.
			c.MembersSum = sumOf(list)
			text = memberlist.Rest(text)
		}
		c.Sums[path] = sumOf(text)
	}
	return c
}

func sumOf(text []byte) string {
	digest := sha256.Sum256(text)
	return hex.EncodeToString(digest[:])
}

// recordContents stores the contents with which the member runs, or is about to.
func (l *launch) recordContents() {
	// The directory may be read-only. Without the record, the next start asks the member.
	if text, err := json.Marshal(l.contentsNow()); err == nil {
		_ = bundle.WriteFile(filepath.Join(l.Dir, contentsFile), text, 0o600, bundle.NoGroup)
	}
}

// recordedContents reads contentsFile, and returns the zero value if it is missing or incomplete.
func (l *launch) recordedContents() (c contents) {
	text, err := os.ReadFile(filepath.Join(l.Dir, contentsFile))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return contents{}
	}
	return c
}

// compareFile compares the file at path with the version that the running process read when it started.
// askMember returns the member's own comparison of its settings.
func (l *launch) compareFile(path string, started time.Time, askMember func() finding) finding {
	if info, err := os.Stat(path); err != nil || !info.ModTime().After(started) {
		return same
	}

	// The list of members counts only until the member has data, and the member does not report it.
	isSettings := path == l.settingsPath()
	listCounts := isSettings && !l.hadData

	recorded, now := l.recordedContents(), l.contentsNow()
	byRecord := same
	switch {
	case recorded.Sums == nil:
		byRecord = unknown
	case recorded.Sums[path] != now.Sums[path], listCounts && recorded.MembersSum != now.MembersSum:
		byRecord = different
	}

	// systemd may have restarted the member since the record was made, with files that were changed in between.
	if isOfProcess := recorded.At.After(started); isOfProcess || !isSettings || listCounts {
		return byRecord
	}
	return cmp.Or(askMember(), byRecord)
}

// askAboutSettings has the member compare its settings with those in its files.
func (o *startOptions) askAboutSettings(ctx context.Context, l *launch) finding {
	c, err := o.localClient(l)
	if err != nil {
		return unknown
	}

	places, _ := c.Places(ctx) // Without places, there is no report.
	own := slices.DeleteFunc(places, func(p client.Place) bool { return p.Member != l.Bundle.Member.Name })
	for _, report := range c.CheckRestartAt(ctx, own) {
		if report.Err != nil || report.Restart == nil || report.Restart.Setup == nil {
			continue
		}
		if maps.Equal(report.Settings, report.Restart.Setup.Settings) {
			return same
		}
		return different
	}
	return unknown
}
