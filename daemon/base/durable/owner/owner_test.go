package owner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// service stands for the user and the group of a service. No account has these ids.
var service = ids{64123, 64124}

func TestHeir(t *testing.T) {
	t.Parallel()
	const operator = 1000
	nothing := ids{unchanged, unchanged}
	for name, c := range map[string]struct {
		user int
		dir  ids
		mode fs.FileMode
		want ids
	}{
		"root in the directory of a service":     {0, service, 0o750, service},
		"root in its own directory":              {0, ids{0, 0}, 0o770, nothing},
		"root in a directory of a group":         {0, ids{0, service.group}, 0o750, ids{0, service.group}},
		"root where everybody writes":            {0, service, 0o777, nothing},
		"the service in its own directory":       {service.user, service, 0o750, nothing},
		"an operator in a directory of a group":  {operator, service, 0o770, ids{unchanged, service.group}},
		"an operator who writes by another rule": {operator, service, 0o750, nothing},
	} {
		if got := heir(c.user, c.dir, c.mode); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// dirOfService returns an empty directory that belongs to service.
func dirOfService(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, service.user, service.group); err != nil {
		t.Skipf("only root can give a directory away: %v", err)
	}
	return dir
}

func expectOwner(t *testing.T, want ids, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		info, err := os.Lstat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if has, _ := idsOf(info); has != want {
			t.Errorf("%s belongs to %v, want %v", name, has, want)
		}
	}
}

func TestInherit_PassesTheOwnerDown(t *testing.T) {
	t.Parallel()
	dir := dirOfService(t)
	if err := MkdirAll(filepath.Join(dir, "a", "b"), 0o750); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(dir, "a", "b", "c"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(Inherit(file), file.Close()); err != nil {
		t.Fatal(err)
	}
	expectOwner(t, service, dir, "a", "a/b", "a/b/c")
}

func TestMkdirAll_KeepsADirectoryOfAGroupWritable(t *testing.T) {
	t.Parallel()
	dir := dirOfService(t)
	if err := errors.Join(os.Chown(dir, 0, service.group), os.Chmod(dir, 0o770), MkdirAll(filepath.Join(dir, "a", "b"), 0o750)); err != nil {
		t.Fatal(err)
	}

	expectOwner(t, ids{0, service.group}, dir, "a", "a/b")
	if info, err := os.Stat(filepath.Join(dir, "a", "b")); err != nil || info.Mode().Perm() != 0o770 {
		t.Errorf("the new directory is %v: %v", info, err)
	}
}

func TestGive_StaysInItsDirectory(t *testing.T) {
	t.Parallel()
	dir, outside := dirOfService(t), t.TempDir()
	err := errors.Join(
		os.MkdirAll(filepath.Join(dir, "groups", "0"), 0o700),
		os.Mkdir(filepath.Join(dir, "lost+found"), 0o700),
		os.WriteFile(filepath.Join(outside, "shadow"), nil, 0o600),
		os.Symlink(outside, filepath.Join(dir, "link")),
	)
	if err != nil {
		t.Fatal(err)
	}

	if changed, err := Give(dir, service.user, service.group); changed != 3 || err != nil {
		t.Errorf("Give has changed %d files, want 3: %v", changed, err)
	}
	expectOwner(t, service, dir, "groups", "groups/0", "link")
	expectOwner(t, ids{0, os.Getegid()}, dir, "lost+found")
	expectOwner(t, ids{0, os.Getegid()}, outside, ".", "shadow")
}
