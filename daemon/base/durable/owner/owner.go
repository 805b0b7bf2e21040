// Package owner makes new files inherit their directory's owner. Otherwise a single command run with sudo
// would leave files that a service account can neither read nor replace.
//
// Root sets both the directory's user and its group. Other users cannot chown a file, so they set only the
// group, and only if the directory is group-writable. Nothing is inherited in a world-writable directory such
// as /tmp.
package owner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// unchanged is the id that tells chown(2) not to change the user or group.
const unchanged = -1

// ids holds a file's uid and gid.
type ids struct{ user, group int }

// heir returns the ids that a process running as user should give to new files in a directory with the given
// owner and mode.
func heir(user int, dir ids, mode fs.FileMode) ids {
	everybodyWrites, groupWrites := mode&0o002 != 0, mode&0o020 != 0
	switch {
	case everybodyWrites, user == 0 && dir == ids{0, 0}:
		return ids{unchanged, unchanged}
	case user == 0:
		return dir
	case groupWrites:
		return ids{unchanged, dir.group}
	}
	return ids{unchanged, unchanged}
}

// Error means that root cannot chown a file to its directory's owner, as on an NFS share with root_squash.
type Error struct {
	Dir  string
	User int
	Err  error
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s belongs to user %d, who could not use files owned by root, and root cannot change their owner (%v); run the command as that user: sudo -u '#%[2]d' …",
		e.Dir, e.User, e.Err)
}

// Unwrap returns the underlying system error.
func (e *Error) Unwrap() error { return e.Err }

// Inherit chowns a new file or directory to its parent directory's owner. It returns an *Error if root is not
// allowed to.
func Inherit(file *os.File) error {
	dir := filepath.Dir(file.Name())
	parent, err := os.Stat(dir)
	if err != nil {
		return err
	}
	ofParent, known := idsOf(parent)
	want := heir(os.Geteuid(), ofParent, parent.Mode())
	if !known || want == (ids{unchanged, unchanged}) {
		return nil
	}

	err = file.Chown(want.user, want.group)
	if err == nil || want.user == unchanged { // Only a member of the group can assign it, so ignore that failure.
		return nil
	}

	// A network share may reject every chown, but assign all files to one user itself.
	info, statErr := file.Stat()
	if statErr != nil {
		return statErr
	}
	if has, _ := idsOf(info); has.user == want.user {
		return nil
	}
	return &Error{Dir: dir, User: want.user, Err: errors.Unwrap(err)}
}

// MkdirAll is like os.MkdirAll, but calls Inherit on each new directory. Shared directories get mode
// regardless of the umask. They are also made group-writable if the parent is group-writable and mode is
// group-readable.
func MkdirAll(path string, mode fs.FileMode) error {
	return MkdirAllWith(path, mode, func(_ *os.File, inherited error) error { return inherited })
}

// MkdirAllWith is like MkdirAll, for callers that have other ways to grant the owner access. It calls admit
// for each new directory with the result of Inherit, and removes the directory if admit returns an error.
func MkdirAllWith(path string, mode fs.FileMode, admit func(dir *os.File, inherited error) error) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	}
	if parent := filepath.Dir(path); parent != path {
		if err := MkdirAllWith(parent, mode, admit); err != nil {
			return err
		}
	}

	if err := os.Mkdir(path, mode); err != nil {
		return os.MkdirAll(path, mode) // It may have been created concurrently.
	}
	if err := inheritDir(path, mode, admit); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

func inheritDir(path string, mode fs.FileMode, admit func(*os.File, error) error) (err error) {
	dir, err := openNew(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	inherited := Inherit(dir)
	if inherited == nil {
		inherited = shareDir(dir, mode)
	}
	return admit(dir, inherited)
}

// shareDir applies mode to the new directory dir, overriding the umask, if its parent is shared with other
// users.
func shareDir(dir *os.File, mode fs.FileMode) error {
	parent, parentErr := os.Stat(filepath.Dir(dir.Name()))
	own, err := dir.Stat()
	if err := errors.Join(parentErr, err); err != nil {
		return err
	}
	ofParent, known := idsOf(parent)
	passed := heir(os.Geteuid(), ofParent, parent.Mode())
	private := ofParent == ids{os.Geteuid(), os.Getegid()}
	if !known || private || passed.group == unchanged {
		return nil
	}

	if parent.Mode()&0o020 != 0 && mode&0o040 != 0 {
		mode |= 0o020
	}
	_ = dir.Chmod(mode | own.Mode()&fs.ModeSetgid) // Network shares with fixed modes may reject this.
	return nil
}

// GroupReads reports whether the permissions in info let members of group read the file, or enter it if it is
// a directory.
func GroupReads(info fs.FileInfo, group int) bool {
	right := fs.FileMode(0o004)
	if info.IsDir() {
		right = 0o001
	}
	if has, _ := idsOf(info); has.group == group {
		right <<= 3
	}
	return info.Mode()&right != 0
}
