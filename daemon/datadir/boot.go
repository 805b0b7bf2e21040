package datadir

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// found is what look read from the directory. A damaged file is an error of look, so it never gets here.
type found struct {
	path string

	hasMember bool
	member    Member
	file      FileID // of the member file that was read

	hasVotes bool
	votes    votes

	hasGroups bool              // there is a groups directory
	lost      []*LostGroupError // groups of member that have no current generation
}

// verdict is what to do with a directory that is not refused.
type verdict int

const (
	create verdict = iota // the directory is new: draw an incarnation
	useIt
)

// decide returns what to do with the directory, or why it is refused. It is pure.
//
//	member              votes             groups/        →
//	absent              absent, or empty  absent         make: first start, or a crash during it
//	absent              with a vote       any            refuse: member is lost
//	absent              any               present        refuse: member is lost
//	of another file     any               any            refuse: copied
//	of another name     any               any            refuse
//	present             absent            any            refuse: votes are lost
//	present             of another disk   any            refuse
//	present             present           one is lost    refuse: lost disk
//	present             present           all there      use
//
// A first start writes votes, then member, then everything else. So if member is missing and anything written after
// it is there, member was lost.
func decide(name string, f found) (verdict, error) {
	corrupt := func(file, detail string) error {
		return &durable.CorruptError{File: file, Detail: detail}
	}
	switch {
	case !f.hasMember && !f.hasGroups && len(f.votes.groups) == 0:
		return create, nil
	case !f.hasMember:
		return 0, corrupt(memberName, "it is missing, although files that a member writes later exist")
	case !f.member.File.same(f.file):
		return 0, &CopiedError{Path: f.path, Written: f.member.File, Found: f.file}
	case f.member.Name != name:
		return 0, &WrongNameError{Path: f.path, Name: f.member.Name, Asked: name}
	case !f.hasVotes:
		return 0, corrupt(votesName, "it is missing, although the member file exists")
	case f.votes.incarnation != f.member.Incarnation:
		return 0, corrupt(votesName, fmt.Sprintf("it belongs to incarnation %s, but the member has incarnation %s", f.votes.incarnation, f.member.Incarnation))
	case len(f.lost) > 0:
		return 0, f.lost[0]
	default:
		return useIt, nil
	}
}

// look reads everything that decide needs, and changes nothing.
func (d *Dir) look() (found, error) {
	fs := d.opts.FS
	f := found{path: d.opts.Path}

	content, ok, err := maybeRead(d.path, memberName, maxMemberBytes)
	if err != nil {
		return f, err
	}
	if f.hasMember = ok; ok {
		if f.member, err = decodeMember(memberName, content); err != nil {
			return f, err
		}
		if f.file, err = d.opts.FileID(d.path.of(memberName)); err != nil {
			return f, fmt.Errorf("identify the member file: %w", err)
		}
	}

	content, ok, err = maybeRead(d.path, votesName, votesBytes)
	if err != nil {
		return f, err
	}
	if f.hasVotes = ok; ok {
		if f.votes, err = decodeVotes(votesName, content); err != nil {
			return f, err
		}
	}

	switch _, err := fs.Stat(d.path.of(groupsName)); {
	case err == nil:
		f.hasGroups = true
	case !errors.Is(err, os.ErrNotExist):
		return f, fmt.Errorf("stat groups: %w", err)
	}
	for _, g := range f.member.Groups {
		_, err := d.Group(g).read()
		if lost, ok := errors.AsType[*LostGroupError](err); ok {
			f.lost = append(f.lost, lost)
		} else if err != nil {
			return f, err
		}
	}
	return f, nil
}

func maybeRead(p paths, name string, maxBytes int64) ([]byte, bool, error) {
	b, err := durable.ReadFile(p.fs, p.of(name), maxBytes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, false, nil
	}
	return b, err == nil, err
}

// NoDirectoryError says that the path is not a directory, and that none can be created there.
type NoDirectoryError struct {
	Path string
	File string // the file at Path, or at a parent of it
}

func (e *NoDirectoryError) Error() string {
	if e.File == e.Path {
		return e.Path + " is a file: specify a directory, or a path where one can be created"
	}
	return fmt.Sprintf("%s cannot be created, because %s is a file: choose another directory", e.Path, e.File)
}

// existing reports whether there is a directory at path. The error is a *NoDirectoryError, or one of the disk.
func existing(fs vfs.FS, path string) (bool, error) {
	for at := path; ; at = fs.PathDir(at) {
		info, err := fs.Stat(at)
		switch {
		case err == nil && !info.IsDir():
			return false, &NoDirectoryError{Path: path, File: at}
		case err == nil:
			return at == path, nil
		case !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR):
			return false, fmt.Errorf("stat %s: %w", at, err)
		case fs.PathDir(at) == at:
			return false, nil
		}
	}
}

// LockedError says that another process uses the directory.
type LockedError struct {
	Path string // of the lock
	PID  int    // 0: not visible from here, such as in another container
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return fmt.Sprintf("%s is held by another process: stop it first, or choose another data directory", e.Path)
	}
	return fmt.Sprintf("%s is held by process %d: stop it first, or choose another data directory", e.Path, e.PID)
}

// CopiedError says that the directory is not the one that its member file was written in. Two
// members with one identity would each vote.
type CopiedError struct {
	Path    string
	Written FileID // what the member file says of itself
	Found   FileID // what it is
}

func (e *CopiedError) Error() string {
	return fmt.Sprintf("copied_data_dir: %s is a copy: its member file was written as %s and is %s; "+
		"if it was moved and the original is gone: tidald adopt --data-dir %[1]s", e.Path, e.Written, e.Found)
}

// WrongNameError says that the directory belongs to a member of another name.
type WrongNameError struct {
	Path  string
	Name  string // the member that the directory belongs to
	Asked string // the member that was to be started
}

func (e *WrongNameError) Error() string {
	return fmt.Sprintf("%s belongs to member %q, not to %q", e.Path, e.Name, e.Asked)
}

// LostGroupError says that the log and state of a group are missing although this member had them: the disk lost
// them.
type LostGroupError struct {
	Group  ident.GroupID
	Path   string
	Detail string
}

func (e *LostGroupError) Error() string {
	return fmt.Sprintf("group %s in %s is lost: %s", e.Group, e.Path, e.Detail)
}

// withWayOn adds to the refusal of a damaged or copied directory what an operator can do next.
func withWayOn(name string, err error) error {
	switch code := Code(err); code {
	case "copied_data_dir", "lost_group", "corrupt_data_dir":
		return fmt.Errorf("%w; nothing was changed; to continue with an empty directory: tidalctl members replace %s; more: tidalctl explain %s", err, name, code)
	}
	return err
}
