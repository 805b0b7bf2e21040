package local

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The drill deletes the data directory of a member of its own cluster, and nothing else.
func TestCluster_DeletesOnlyInsideItsDirectory(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, member, asked string
		refused             string // a part of the error; empty: the directory of the member is removed
	}{
		{"its own", "a", "a", ""},
		{"beside it", "../drill-other/a", "../drill-other/a", "empty ../drill-other/a: "},
		{"the directory of the drill", ".", ".", "empty .: "},
		{"behind a symbolic link", "link/a", "link/a", "empty link/a: "},
		{"an unknown member", "a", "b", `there is no local member "b"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			top := t.TempDir()
			all := []string{"drill/a", "drill/b", "drill-other/a"}
			for _, dir := range all {
				if err := os.MkdirAll(filepath.Join(top, dir), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.Symlink(filepath.Join(top, "drill-other"), filepath.Join(top, "drill/link")); err != nil {
				t.Fatal(err)
			}
			root, err := os.OpenRoot(filepath.Join(top, "drill"))
			check(t, err)
			defer func() { _ = root.Close() }()
			c := &Cluster{root: root}
			c.addMember(tc.member, 0) // It counts as killed, so no process is ended or started.
			err = c.Do(t.Context(), Empty, tc.asked)
			if (err == nil) != (tc.refused == "") || err != nil && !strings.Contains(err.Error(), tc.refused) {
				t.Errorf("the error is %v, want %q", err, tc.refused)
			}
			for _, dir := range all {
				_, err := os.Stat(filepath.Join(top, dir))
				if want := tc.refused == "" && dir == "drill/"+tc.member; (err != nil) != want {
					t.Errorf("%s: %v, want it removed: %t", dir, err, want)
				}
			}
		})
	}
}
