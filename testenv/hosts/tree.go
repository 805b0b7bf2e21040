package hosts

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// The Debian release (with systemd 252) and packages installed on every host.
const (
	suite    = "bookworm"
	packages = "systemd,systemd-sysv,dbus,sudo,openssh-server,openssh-client,bash-completion,curl,procps"
)

// envPackage is the environment variable that points to a prebuilt Debian package. If it is unset, each test
// builds its own.
const envPackage = "TIDAL_DEB"

//go:embed scripts/prepare.sh
var prepareScript string

// systemTree returns the base root file system for new hosts. The first call on a machine downloads it, which
// takes minutes. It is then kept unmodified in the user's cache.
func systemTree(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	recipe := sha256.Sum256([]byte(packages + prepareScript))
	tree := filepath.Join(cache, "tidal-ci", fmt.Sprintf("%s-%x", suite, recipe[:4]))
	if _, err := os.Stat(tree); err == nil {
		return tree
	}
	if _, err := exec.LookPath("debootstrap"); err != nil {
		t.Skip("the hosts need debootstrap")
	}

	must(t, os.MkdirAll(filepath.Dir(tree), 0o700))
	draft, err := os.MkdirTemp(filepath.Dir(tree), "draft-")
	must(t, err)
	defer func() { must(t, os.RemoveAll(draft)) }()
	must(t, os.Chmod(draft, 0o755))

	// Run debootstrap in its own namespaces, so that it cannot leave mounts or daemons behind.
	run(t, "unshare", "--mount", "--pid", "--fork", "--kill-child", "debootstrap", "--variant=minbase", "--include="+packages, suite, draft)
	run(t, "chroot", draft, "sh", "-c", prepareScript)
	must(t, shiftOwners(draft))

	if err := os.Rename(draft, tree); !os.IsExist(err) { // Another package's tests may have won the race.
		must(t, err)
	}
	return tree
}

// debianPackage returns the path of Tidal's package.
func debianPackage(t *testing.T) string {
	t.Helper()
	if given := os.Getenv(envPackage); given != "" {
		return given
	}

	dir := t.TempDir()
	run(t, "go", "-C", "../../deploy/release", "run", "./pack", "-arch", runtime.GOARCH, "-version", "0.0.0-test", "-out", dir)
	return filepath.Join(dir, "tidal.deb")
}

// run runs a program outside the lab's hosts, and fails the test on error.
func run(t *testing.T, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
