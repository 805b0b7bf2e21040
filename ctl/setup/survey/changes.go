package survey

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/tui/words"
)

// Recently is the time within which the use of a key means that a client still depends on it.
const Recently = 5 * time.Minute

// Changes are the differences between a bundle and some members.
type Changes []credential.Change

// With adds a change for one member. Members with the same change share it.
func (changes Changes) With(c credential.Change, member string) Changes {
	i := slices.IndexFunc(changes, func(other credential.Change) bool { return other.Action == c.Action && other.What == c.What })
	if i < 0 {
		c.Members = []string{member}
		return append(changes, c)
	}

	shared := &changes[i]
	if !slices.Contains(shared.Members, member) {
		shared.Members = append(shared.Members, member)
	}
	if c.IdleMS != nil && (shared.IdleMS == nil || *c.IdleMS < *shared.IdleMS) {
		shared.IdleMS = c.IdleMS
	}
	return changes
}

// Where returns the changes for which keep holds.
func (changes Changes) Where(keep func(credential.Change) bool) Changes {
	return slices.DeleteFunc(slices.Clone(changes), func(c credential.Change) bool { return !keep(c) })
}

// InUse returns the changes that take something from a key which was used within the time Recently.
func (changes Changes) InUse() Changes {
	return changes.Where(func(c credential.Change) bool { return c.IdleMS != nil && *c.IdleMS < Recently.Milliseconds() })
}

// Lines returns a phrase for each change, as in "remove the API key shop on a, b (last used 3s ago)".
func (changes Changes) Lines() (lines []string) {
	for _, c := range changes {
		line := c.Action + " " + c.What + " on " + strings.Join(c.Members, ", ")
		if c.IdleMS != nil {
			line += " (last used " + words.AgeOf(c.IdleMS) + " ago)"
		}
		lines = append(lines, line)
	}
	return lines
}

// String returns the first of the Lines, for an error.
func (changes Changes) String() string {
	const most = 8
	lines := changes.Lines()
	if more := len(lines) - most; more > 0 {
		lines = append(lines[:most], "and "+words.Plural(more, "more change"))
	}
	return strings.Join(lines, "; ")
}
