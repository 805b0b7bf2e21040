package crypt

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"filippo.io/age"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKeys_AreReadAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	wide := func(order binary.ByteOrder) func(string) string {
		return func(s string) string {
			return string(must(binary.Append(nil, order, utf16.Encode([]rune("\ufeff"+s)))))
		}
	}
	a, b := must(age.GenerateHybridIdentity()), must(age.GenerateHybridIdentity())
	want := []string{a.Recipient().String(), b.Recipient().String()}
	for name, saved := range map[string]func(string) string{
		"byte order mark":   func(s string) string { return "\ufeff" + s },
		"CRLF":              strings.NewReplacer("\n", "\r\n").Replace,
		"CR after comments": strings.NewReplacer("Zoë\n", "Zoë\r").Replace,
		"spaces":            strings.NewReplacer("\n", " \n\t").Replace,
		"UTF-16LE":          wide(binary.LittleEndian),
		"UTF-16BE":          wide(binary.BigEndian),
	} {
		lines, err := ReadRecipients(fileWith(t, saved(want[0]+"\n# Zoë\n"+want[1]+"\n")))
		if r, _ := ParseRecipients(lines); err != nil || !slices.Equal(r.Names(), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: the recipients are %v, want %v; error %v", name, r.Names(), want, err)
		}
		ids, err := ReadIdentities(fileWith(t, saved(a.String()+"\n# Zoë\n"+b.String()+"\n")))
		if err != nil || !slices.Equal(ids.public, want) {
			t.Errorf("%s: the identities are not those of %v; error %v", name, want, err)
		}
	}
	if _, err := ReadIdentities(fileWith(t, "# Zoë\n"+want[0])); err == nil || !strings.Contains(err.Error(), "contains public keys") {
		t.Errorf("recipients in place of an identity: %v", err)
	}
}
