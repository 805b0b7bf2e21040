package contexts

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// A shell passes the output of a password manager as a pipe: TIDALCTL_TOKEN_FILE=<(pass show tidal).
func TestCredentials_ReadAPipeOnce(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("needs /dev/fd")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	_, _ = io.WriteString(w, "secret\n")
	_ = w.Close()

	env := map[string]string{"TIDALCTL_TOKEN_FILE": fmt.Sprint("/dev/fd/", r.Fd())}
	s := Select(func(name string) string { return env[name] }, &Flags{})
	for range 2 {
		got, err := s.Credentials()
		if err != nil || got.Token != "secret" {
			t.Fatalf("the key is %q, %v", got.Token, err)
		}
	}
}

func TestCredentials_UseTheKeyOfAMemberOnlyOnItsMachine(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("from-file"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ name, value, want string }{
		{"TIDALCTL_ENDPOINTS", "", "of-member"},
		{"TIDALCTL_ENDPOINTS", "http://localhost:9500", "of-member"},
		{"TIDALCTL_ENDPOINTS", "http://localhost:9500,https://db.example", ""},
		{"TIDALCTL_TOKEN_FILE", file, "from-file"},
	} {
		env := map[string]string{"TIDAL_API_KEY": "of-member", c.name: c.value}
		s := Select(func(name string) string { return env[name] }, &Flags{})
		if got, err := s.Credentials(); err != nil || got.Token != c.want {
			t.Errorf("with %s=%s, the key is %q (%v), want %q", c.name, c.value, got.Token, err, c.want)
		}
	}
}
