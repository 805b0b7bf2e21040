package transfer

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestWriteFile_IsWholeOrAsItWas(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "all.ndjson")
	failure := errors.New("the cluster is gone")
	content := ""
	for _, step := range []struct {
		text, want string
		err        error
	}{{"half", "", failure}, {"first", "first", nil}, {"half", "first", failure}, {"second", "second", nil}} {
		err := WriteFile(path, func(w io.Writer) error {
			_, err := io.WriteString(w, step.text)
			if now, _ := os.ReadFile(path); string(now) != content {
				t.Errorf("while it is written, the file has %q, want %q", now, content)
			}
			return errors.Join(err, step.err)
		})
		now, _ := os.ReadFile(path) // one that does not exist is empty
		all, _ := os.ReadDir(dir)
		content = string(now)
		if !errors.Is(err, step.err) || content != step.want || len(all) != min(len(content), 1) {
			t.Errorf("after %+v: %v, the file has %q, and the directory %v", step, err, content, all)
		}
	}
}
