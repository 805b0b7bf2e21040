package keyfile

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func FuzzText(f *testing.F) {
	for _, text := range []string{"", "key", "# Schlüssel 鍵 🔑\n\nshop read key\n"} {
		f.Add(text)
	}
	encodings := []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	f.Fuzz(func(t *testing.T, input string) {
		text := string(Text([]byte(input)))
		if !utf8.ValidString(text) || strings.Contains(text, byteOrderMark) {
			return
		}
		for _, e := range encodings {
			for _, end := range []string{"\n", "\r\n", "\r"} {
				saved, err := e.NewEncoder().String(strings.ReplaceAll(text, "\n", end))
				if got := string(Text([]byte(saved))); err != nil || got != text {
					t.Errorf("%q is read as %q, want %q (%v)", saved, got, text, err)
				}
			}
		}
	})
}

func TestLines_CountsTheLinesThatItSkips(t *testing.T) {
	got := maps.Collect(Lines([]byte("\ufeff# one\r\n\r\n a#b \r\n\ufeff# joined\rc")))
	if want := map[int]string{3: "a#b", 5: "c"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRead_RefusesALargerFile(t *testing.T) {
	path := fileWith(t, "hush")
	if got, err := Read(path, 4); err != nil || string(got) != "hush" {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	if got, err := Read(path, 3); err == nil || len(got) > 0 {
		t.Errorf("above the limit: %q, %v", got, err)
	}
}

func TestReadSecret_DecodesOnlyText(t *testing.T) {
	for content, want := range map[string]string{
		"\xff\xfe\x91\x07\r\n\xc3\x55":         "\xff\xfe\x91\x07\r\n\xc3\x55",
		"\ufeffone\r\ntwo":                     "one\r\ntwo",
		"\xff\xfe\xfc\x00h\x00u\x00s\x00h\x00": "ühush",
		"\xfe\xff\x00h\x00u\x00s\x00h":         "hush",
	} {
		if got, err := ReadSecret(fileWith(t, content), MaxBytes); err != nil || string(got) != want {
			t.Errorf("%q is read as %q, want %q (%v)", content, got, want, err)
		}
	}
}

func TestClientKey_TakesTheLineOfKeysNew(t *testing.T) {
	for text, want := range map[string]string{
		"K\n":                 "K",
		"#K\n":                "#K",
		"shop read,write K\n": "K",
		"\ufeff# the shop\r\nshop+next read K\r\n": "K",
		"a read K\nb read L\n":                     "a read K\nb read L",
		"Authorization: Bearer K":                  "Authorization: Bearer K",
		"KEY = K":                                  "KEY = K",
	} {
		if got := ClientKey([]byte(text)); got != want {
			t.Errorf("%q has the key %q, want %q", text, got, want)
		}
	}
}

func TestDecode_IgnoresANewlineAppendedToUTF16(t *testing.T) {
	if got := string(Decode([]byte("\xff\xfek\x003\x00y\x00\n"))); got != "k3y" {
		t.Errorf("got %q, want k3y", got)
	}
}
