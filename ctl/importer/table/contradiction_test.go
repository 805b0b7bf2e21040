package table

import (
	"strings"
	"testing"
)

func TestOpen_NotesUTF8ThatIsReadInAnotherEncoding(t *testing.T) {
	for _, c := range []struct {
		title, encoding string
		noted           bool
	}{
		{"東京", "shift_jis", true},
		{strings.Repeat("京", sniffSize), "shift_jis", true},
		{"\x93\x8c\x8b\x9e", "shift_jis", false},
		{"Tokyo", "shift_jis", false},
		{"東京", "utf-8", false},
		{"東京", "", false},
	} {
		r, err := Open(strings.NewReader("id,title\n1,Heat\n2,"+c.title+"\n"), "f", Options{Encoding: c.encoding})
		if err != nil {
			t.Fatal(err)
		}
		notes := strings.Join(r.Describe().Notes, "\n")
		if strings.Contains(notes, "valid UTF-8") != c.noted {
			t.Errorf("%.10q as %q has the notes %q, want one about UTF-8: %t", c.title, c.encoding, notes, c.noted)
		}
	}
}
