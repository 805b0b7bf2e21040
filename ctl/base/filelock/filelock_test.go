package filelock

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestEdit_WaitsForAnotherEditButNotForever(t *testing.T) {
	for held, wantEdit := range map[time.Duration]bool{editWithin / 2: true, 2 * editWithin: false} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			start := time.Now()
			first := make(chan error)
			go func() {
				first <- Edit(path, func() error {
					time.Sleep(held)
					return nil
				})
			}()
			synctest.Wait()

			edited := false
			err := Edit(path, func() error {
				edited = true
				if waited := time.Since(start); waited < held {
					t.Errorf("the second edit began after %s, and the first takes %s", waited, held)
				}
				return nil
			})
			if edited != wantEdit || (err == nil) != wantEdit {
				t.Errorf("beside an edit of %s: edited %t, error %v", held, edited, err)
			}
			if err := <-first; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestEdit_WorksWithoutALock(t *testing.T) {
	edited := false
	err := Edit(filepath.Join(t.TempDir(), "missing", "file"), func() error {
		edited = true
		return nil
	})
	if err != nil || !edited {
		t.Errorf("edited %t, error %v", edited, err)
	}
}
