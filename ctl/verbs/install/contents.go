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
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// contentsFile, in the member's directory, has the contents of its last start.
const contentsFile = "started.json"

// contents identifies the files that count only at a start, as they were when the command last left the member running with them.
// Their times are not enough, because tools write files again that they do not change.
type contents struct {
	At time.Time `json:"at"`
	// Sums are by path. That of the settings leaves out their comments and the list of members, which has MembersSum.
	Sums       map[string]string `json:"sums"`
	MembersSum string            `json:"members_sum"`
}

// finding says how a file compares with the one that a process has read.
type finding int

const (
	unknown finding = iota
	same
	different
)

// contentsNow reads the files.
func (l *launch) contentsNow() contents {
	c := contents{At: time.Now(), Sums: map[string]string{}}
	for _, path := range l.filesOfStart() {
		text, _ := os.ReadFile(path) // A file that is missing sets nothing, like an empty one.
		if path == l.settingsPath() {
			list, _ := memberlist.Cut(text) // Rest has all of a text that is not YAML.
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

// recordedContents returns the zero value if there is no whole record.
func (l *launch) recordedContents() (c contents) {
	text, err := os.ReadFile(filepath.Join(l.Dir, contentsFile))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return contents{}
	}
	return c
}

// compareFile compares a file with the one that the process has read which began at started. askMember returns what the member says of
// its settings.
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
