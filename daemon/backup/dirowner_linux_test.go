package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// storeOwner is the user and the group of a store. No account has this id.
const storeOwner = 64123

// onThread runs do on a thread of its own, whose credentials change has altered. The thread ends afterwards.
func onThread(change, do func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := change()
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}

// withoutChown makes the thread like root in a container that has dropped CAP_CHOWN.
func withoutChown() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	sets[0].Effective &^= 1 << unix.CAP_CHOWN
	return unix.Capset(&header, &sets[0])
}

func asStoreOwner() error {
	_, _, groups := unix.RawSyscall(unix.SYS_SETGROUPS, 0, 0, 0)
	_, _, group := unix.RawSyscall(unix.SYS_SETRESGID, storeOwner, storeOwner, storeOwner)
	_, _, user := unix.RawSyscall(unix.SYS_SETRESUID, storeOwner, storeOwner, storeOwner)
	if groups != 0 || group != 0 || user != 0 {
		return errors.Join(groups, group, user)
	}
	return nil
}

func TestDir_RootThatCannotGiveFilesAwayLeavesThemUsable(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	if err := errors.Join(os.Chmod(filepath.Dir(top), 0o755), os.Chmod(top, 0o750), os.Chown(top, storeOwner, storeOwner)); err != nil {
		t.Skipf("only root can give a directory away: %v", err)
	}
	if _, err := unix.Getxattr(top, "system.posix_acl_access", nil); errors.Is(err, errors.ErrUnsupported) {
		t.Skip("the temporary directory has no access control lists")
	}

	for _, d := range []Dir{{Path: top}, {Path: filepath.Join(top, "encrypted")}} {
		put := func(name string) func() error {
			return func() error { return d.Put(t.Context(), name, strings.NewReader("x"), 1) }
		}
		if err := onThread(withoutChown, put("objects/aa/of-root")); err != nil {
			t.Fatalf("root's save: %v", err)
		}

		err := onThread(asStoreOwner, func() error {
			r, err := d.Open(t.Context(), "objects/aa/of-root")
			if err != nil {
				return err
			}
			_, err = io.ReadAll(r)
			return errors.Join(err, r.Close(), put("objects/aa/own")(), put("objects/bb/own")(), d.Remove(t.Context(), "objects/aa/of-root"))
		})
		if err != nil {
			t.Errorf("the owner cannot use %s: %v", d.Path, err)
		}
		if info, err := os.Stat(d.file("objects/aa")); err != nil || info.Mode()&0o007 != 0 {
			t.Errorf("others may use the directory: %v, %v", info, err)
		}
	}
}
