package keyfile

import (
	"maps"
	"strings"
	"testing"
)

func TestAddVariables_ReadsWhatSystemdReads(t *testing.T) {
	const text = "\ufeff# comment\r\n; comment\r\nA=1\r\nB = \"two words\"\nC='a\\b'\nD=\nA=x=y\n"
	got := map[string]string{}
	err := AddVariables([]byte(text), got)
	if want := map[string]string{"A": "x=y", "B": "two words", "C": `a\b`, "D": ""}; err != nil || !maps.Equal(got, want) {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}

	for _, line := range []string{"export A=secret", "A=\"secret", "A=secret\\", "secret"} {
		err := AddVariables([]byte("\n"+line), got)
		if err == nil || !strings.Contains(err.Error(), "line 2") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func FuzzAddVariables(f *testing.F) {
	f.Add([]byte("A=1\nB='2'\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		env := map[string]string{}
		_ = AddVariables(text, env) // The lines before an error count too.
		for name, value := range env {
			if name == "" || strings.ContainsAny(name, "= ") || strings.Contains(value, "\n") {
				t.Errorf("%q=%q is no variable", name, value)
			}
		}
	})
}
