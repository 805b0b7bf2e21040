package datadir

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

// Examined is what a data directory holds, as far as it can be read, with the problems found.
type Examined struct {
	// Contents has the groups whose current generation is there; its votes are zero where the file of the
	// votes cannot be read.
	Contents
	Named bool // the member file was read: Contents.Member is known
	// Problems are the reasons why Open would refuse the directory, and errors of reading it: *CopiedError,
	// *LostGroupError, *durable.CorruptError, *durable.VersionError and errors of the disk.
	Problems []error
	// Reseeds are the pending reseeds, in the order of Contents.Groups; nil where none is pending.
	Reseeds []*Reseed
}

// Examine reads everything it can from a data directory, without locking or changing it. If a running member uses the
// directory, a write in progress can look like damage, so Examine reads again before it reports problems. The error
// is os.ErrNotExist if the directory never had a member, or an error of the disk.
//
// It does not open the file of the lock: a process that closes that file gives up its own lock.
func Examine(fs vfs.FS, path string) (Examined, error) {
	x, err := examine(fs, path)
	if err == nil && len(x.Problems) > 0 {
		x, err = examine(fs, path)
	}
	if err != nil {
		return Examined{}, fmt.Errorf("examine data directory %s: %w", path, err)
	}
	return x, nil
}

func examine(fs vfs.FS, path string) (Examined, error) {
	d := &Dir{opts: Options{FS: fs}, path: paths{fs: fs, root: path}}
	x := Examined{Contents: Contents{Path: path}}
	complain := func(err error) { x.Problems = append(x.Problems, err) }
	if foreign, ok := errors.AsType[*ForeignError](refuseForeign(fs, path)); ok {
		return x, &noMemberError{"it holds " + foreign.names() + " and no member data"}
	}

	member, hasMember, err := maybeRead(d.path, memberName, maxMemberBytes)
	if err != nil {
		complain(err)
	}
	votes, hasVotes, err := maybeRead(d.path, votesName, votesBytes)
	if err != nil {
		complain(err)
	}
	_, err = fs.Stat(d.path.of(groupsName))
	hasGroups := err == nil
	if !hasMember && !hasVotes && !hasGroups && len(x.Problems) == 0 {
		return x, &noMemberError{"it is empty or does not exist"}
	}
	x.examineMember(d, member, hasMember, complain)
	x.examineVotes(votes, hasVotes, complain)
	x.examineGroups(d, complain)
	return x, nil
}

func (x *Examined) examineMember(d *Dir, content []byte, ok bool, complain func(error)) {
	if !ok {
		complain(&durable.CorruptError{File: memberName, Detail: "it is missing, although files that a member writes later exist"})
		return
	}
	m, err := decodeMember(memberName, content)
	if err != nil {
		complain(err)
		return
	}
	x.Member, x.Named = m, true
	file, err := statFile(d.opts.FS, d.path.of(memberName))
	switch {
	case err != nil:
		complain(err)
	case !m.File.same(file):
		complain(&CopiedError{Path: x.Path, Written: m.File, Found: file})
	}
}

func (x *Examined) examineVotes(content []byte, ok bool, complain func(error)) {
	if !ok {
		complain(&durable.CorruptError{File: votesName, Detail: "it is missing, although a member's other files exist"})
		return
	}
	v, err := decodeVotes(votesName, content)
	if err == nil && x.Named && v.incarnation != x.Member.Incarnation {
		err = &durable.CorruptError{File: votesName, Detail: fmt.Sprintf("it belongs to incarnation %s, but the member has incarnation %s", v.incarnation, x.Member.Incarnation)}
	}
	if err != nil {
		complain(err)
		return
	}
	for _, g := range v.groups {
		x.Groups = append(x.Groups, GroupContents{Group: g.group, Vote: g.Vote})
	}
}

// examineGroups completes the groups of the member, and drops what the votes file says of others.
func (x *Examined) examineGroups(d *Dir, complain func(error)) {
	votes := x.Groups
	x.Groups = nil
	for _, id := range x.Member.Groups {
		g := GroupContents{Group: id}
		if i := slices.IndexFunc(votes, func(v GroupContents) bool { return v.Group == id }); i >= 0 {
			g = votes[i]
		}
		group := &Group{d: d, id: id, dir: d.path.group(id)}
		gen, err := group.read()
		if err != nil {
			complain(err)
			continue
		}
		g.LogDir, g.StateDir = group.LogDir(gen), group.StateDir(gen)
		r, pending, err := group.Reseed()
		if err != nil {
			complain(err)
		}
		x.Groups, x.Reseeds = append(x.Groups, g), append(x.Reseeds, nil)
		if pending {
			x.Reseeds[len(x.Reseeds)-1] = &r
		}
	}
}

// Code returns the stable name of what a data directory is refused for; empty: err is no such refusal.
func Code(err error) string {
	_, corrupt := errors.AsType[*durable.CorruptError](err)
	_, newer := errors.AsType[*durable.VersionError](err)
	_, copied := errors.AsType[*CopiedError](err)
	_, lost := errors.AsType[*LostGroupError](err)
	_, locked := errors.AsType[*LockedError](err)
	_, foreign := errors.AsType[*ForeignError](err)
	switch {
	case foreign:
		return "foreign_data_dir"
	case copied:
		return "copied_data_dir"
	case lost:
		return "lost_group"
	case corrupt:
		return "corrupt_data_dir"
	case newer:
		return "upgrade_required"
	case locked:
		return "locked"
	}
	return ""
}

// noMemberError says that no member ever was in a directory. It is os.ErrNotExist.
type noMemberError struct{ detail string }

func (e *noMemberError) Error() string   { return "it never belonged to a member: " + e.detail }
func (e *noMemberError) Is(t error) bool { return t == os.ErrNotExist }
