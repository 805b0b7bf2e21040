package transfer

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// An export of version 1. Every later release has to read it.
const exportV1 = `{"kind":"export","version":1,"at":"2026-12-26T07:00:00Z"}
{"id":"7f3a91c2-9","kind":"schema","collection":"films","schema":{"half_life":"168h0m0s","signals":{"view":{"weight":1}},"sharded":true}}
{"id":"7f3a91c2-9","kind":"item","collection":"films","item":"m1","attrs":{"title":"Heat"}}
{"id":"7f3a91c2-9","kind":"totals","collection":"films","item":"m1","totals":{"view":{"count":2,"weight":2,"at":"2026-12-26T06:00:00Z"}}}
{"kind":"export_end","lines":3}
`

func gzipped(t *testing.T, text string) string {
	var b bytes.Buffer
	if err := compressed(func(w io.Writer) error { _, err := io.WriteString(w, text); return err })(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestReadExport_EveryFormIsTheSameInput(t *testing.T) {
	var names []string
	for _, text := range []string{exportV1, gzipped(t, exportV1), "\ufeff" + strings.ReplaceAll(exportV1, "\n", "\r\n") + "\n"} {
		in, lines, err := ReadExport(t.Context(), strings.NewReader(text))
		if err != nil || lines != 3 || !in.sharded["films"] {
			t.Fatalf("%q: %d lines, %v, %v", text, lines, in.sharded, err)
		}
		var rest []string
		for l, err := range in.lines(t.Context(), "1", targetState{}) {
			if err != nil {
				t.Fatal(err)
			}
			rest = append(rest, l.Kind+" "+l.Cursor)
		}
		if want := []string{"item 2", "totals 3", kindWhole + " "}; !slices.Equal(rest, want) {
			t.Errorf("after the first line: %q, want %q", rest, want)
		}
		names = append(names, in.name)
	}
	other, _, err := ReadExport(t.Context(), strings.NewReader(strings.Replace(exportV1, "Heat", "Alien", 1)))
	if err != nil || len(slices.Compact(names)) != 1 || other.name == names[0] {
		t.Errorf("the names are %q, and %q of other data: %v", names, other.name, err)
	}
}

func TestReadExport_NoticesEveryCut(t *testing.T) {
	for _, whole := range []string{strings.TrimSpace(exportV1), gzipped(t, exportV1)} {
		for n := range len(whole) {
			_, _, err := ReadExport(t.Context(), strings.NewReader(whole[:n]))
			if _, ok := errors.AsType[*FormatError](err); !ok {
				t.Fatalf("%q: %v, want a FormatError", whole[:n], err)
			}
		}
	}
}

func TestReadExport_NamesTheCause(t *testing.T) {
	lines := strings.SplitAfter(exportV1, "\n")
	for text, want := range map[string]string{
		"id,title\nm1,Heat\n": "not an export header",
		strings.Replace(exportV1, `"version":1`, `"version":2`, 1): "upgrade tidalctl",
		strings.Replace(exportV1, lines[2], "", 1):                 "has 3 lines of data, but it has 2",
		strings.Replace(exportV1, lines[1], "", 1):                 `line 2 belongs to the collection "films"`,
		exportV1 + exportV1:                                        "line 6 follows the end line",
		lines[0] + strings.Repeat("x", maxLineBytes+1):             "line 2 is longer",
	} {
		if _, _, err := ReadExport(t.Context(), strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: %v, want %q", text, err, want)
		}
	}
}
