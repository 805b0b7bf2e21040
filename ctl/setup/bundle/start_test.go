package bundle

import (
	"maps"
	"strings"
	"testing"
	"time"
)

func TestMayCreate_OnlyAtTheFirstStartOfANewBundle(t *testing.T) {
	now := time.Unix(1e9, 0)
	fresh := Manifest{CreateUntil: now.Add(time.Hour)}
	joining := fresh
	joining.Joins = true

	if !fresh.MayCreate(false, now) {
		t.Error("the first start may not create the cluster")
	}
	for name, may := range map[string]bool{
		"a host that has lost its disk": fresh.MayCreate(true, now),
		"a new host with an old bundle": fresh.MayCreate(false, now.Add(time.Hour)),
		"a member that was added":       joining.MayCreate(false, now),
	} {
		if may {
			t.Errorf("%s may create a cluster", name)
		}
	}
}

func TestParseEnv_ReadsWhatSystemdReads(t *testing.T) {
	const text = "\ufeff# comment\r\n; comment\r\nA=1\r\nB = \"two words\"\nC='a\\b'\nD=\nA=x=y\n"
	got := map[string]string{}
	err := parseEnv([]byte(text), got)
	if want := map[string]string{"A": "x=y", "B": "two words", "C": `a\b`, "D": ""}; err != nil || !maps.Equal(got, want) {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}

	for _, line := range []string{"export A=secret", "A=\"secret", "A=secret\\", "secret"} {
		err := parseEnv([]byte("\n"+line), got)
		if err == nil || !strings.Contains(err.Error(), "line 2") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func FuzzParseEnv(f *testing.F) {
	f.Add([]byte("A=1\nB='2'\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		env := map[string]string{}
		_ = parseEnv(text, env) // The lines before an error count too.
		for name, value := range env {
			if name == "" || strings.ContainsAny(name, "= ") || strings.Contains(value, "\n") {
				t.Errorf("%q=%q is no variable", name, value)
			}
		}
	})
}
