package aside_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/aside"
)

func TestFind_ReturnsOnlyWhatARestoreHasLeft(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(err)

	want := []string{
		"data.before-20270102T192146", "data.before-20270102T192146Z-pcmu", "data.restore-copy",
		"data/lost+found/tidal.before-20270102T192146Z-pcmu", "data/lost+found/tidal.restore-copy",
	}
	others := []string{"data.before-upgrade", "data2.before-20270102T192146", "before-20270102T192146", "data/lost+found/#12"}
	for _, dir := range slices.Concat(want, others) {
		must(os.MkdirAll(filepath.Join(root, dir, "groups"), 0o700))
	}
	must(os.Mkdir(filepath.Join(root, "data.before-20270103T000000"), 0o700))
	must(os.Symlink("data", filepath.Join(root, "data.before-20270104T000000")))
	must(os.Symlink("data", filepath.Join(root, "link")))

	var got []string
	for _, dir := range aside.Find(filepath.Join(root, "link")) {
		got = append(got, dir.Path[len(root)+1:])
	}
	if !slices.Equal(got, want) {
		t.Errorf("Find = %q, want %q", got, want)
	}
}
