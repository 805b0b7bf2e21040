package authtest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// SaveAsPowerShell rewrites text files as a redirection in Windows PowerShell does: in UTF-16, with a byte order mark and CRLF.
func SaveAsPowerShell(t testing.TB, paths ...string) {
	t.Helper()
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		saved, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(string(text), "\n", "\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
