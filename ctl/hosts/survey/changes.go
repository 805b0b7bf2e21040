package survey

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
)

// Recently is how long after its last use a key is assumed to be still needed by a client.
const Recently = 5 * time.Minute

// Changes lists the differences between a bundle and a set of members.
type Changes []credential.Change

// With adds c for member, merging it with the same change for other members.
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

// Where returns the changes for which keep returns true.
func (changes Changes) Where(keep func(credential.Change) bool) Changes {
	return slices.DeleteFunc(slices.Clone(changes), func(c credential.Change) bool { return !keep(c) })
}

// InUse returns the changes that reduce the access of a Recently used key.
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

// String summarizes the first few Lines, for an error message.
func (changes Changes) String() string {
	const most = 8
	lines := changes.Lines()
	if more := len(lines) - most; more > 0 {
		lines = append(lines[:most], "and "+words.Plural(more, "more change"))
	}
	return strings.Join(lines, "; ")
}
