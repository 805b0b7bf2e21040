package output_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"
	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/base/output"
)

// hostile draws text that a user may have stored.
var hostile = rapid.Custom(func(t *rapid.T) string {
	pieces := rapid.SampledFrom([]string{
		"\x1b[2J", "\x1b]0;title\a", "\r", "\n", "\t", "\x00", "\x7f", "\u0085", "\u009b", "\x9b", "\u202e", "\u2066", "\u061c", "\u2028",
		"\ufeff", "\uffff", "Amélie", "東京", "\u3000", "e\u0301", "👩\u200d🚀", `\`, `"`, "'", " ", "<<", ": ", "no", strings.Repeat("k", 1100),
	})
	return strings.Join(rapid.SliceOfN(rapid.OneOf(pieces, rapid.StringN(0, 3, -1)), 0, 4).Draw(t, "pieces"), "")
})

// controls returns what in printed a terminal would act on, except for line breaks. The ranges are written out here so that
// the test does not share a mistake with the code.
func controls(printed string) string {
	if !utf8.ValidString(printed) {
		return "invalid UTF-8"
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' || r >= 0x7f && r <= 0x9f || r == 0x61c || r == 0x200e || r == 0x200f || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			return r
		}
		return -1
	}, printed)
}

type labelled struct {
	Labels map[string]string `json:"labels" yaml:"labels"`
}

// everywhere returns a document that has name and text in each place that a document has.
func everywhere(name, text string) output.Document {
	return output.Document{Kind: "thing", Value: labelled{map[string]string{name: text}}, Names: []string{name, text}, View: func(bool) output.View {
		return output.View{Level: name, Headline: text, Notes: []string{text}, Sections: []output.Section{{
			Title: name, Columns: []output.Column{{Title: name}, {Title: "end"}}, Rows: [][]string{{text, "END"}, {"x", "END"}},
		}}}
	}}
}

func printed(t rapid.TB, p output.Printer, format string, d output.Document) string {
	t.Helper()
	var err error
	p.Format, err = output.ParseFormat(format)
	if err != nil {
		t.Fatal(err)
	}
	b, err := p.Render(d)
	if err != nil {
		t.Fatalf("-o %s: %v", format, err)
	}
	return string(b)
}

func TestPrinter_TextStaysTextInEveryFormat(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		d := everywhere(hostile.Draw(t, "name"), hostile.Draw(t, "text"))
		p := output.Printer{Terminal: true, ASCII: rapid.Bool().Draw(t, "ascii")}
		for _, format := range []string{
			"table", "wide", "name", "json", "yaml", "template={{.}}", "template={{json .}}",
			`template={{range $k, $v := .labels}}{{$k}} {{$v}} {{printf "%-9s %q %d" $v $v $k}} {{html $v}}{{end}}`,
		} {
			got := printed(t, p, format, d)
			if found := controls(got); found != "" {
				t.Fatalf("-o %s prints %q in %q", format, found, got)
			}
			// A line break in a value must not add a line.
			if lines, want := strings.Count(got, "\n"), strings.Count(printed(t, p, format, everywhere("a", "b")), "\n"); lines > want && format != "yaml" {
				t.Fatalf("-o %s prints %d lines, want %d: %q", format, lines, want, got)
			}
		}
	})
}

func TestPrinter_ProgramsReadTheExactValue(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		name, text := string([]rune(hostile.Draw(t, "name"))), string([]rune(hostile.Draw(t, "text"))) // JSON has only valid UTF-8
		for format, decode := range map[string]func([]byte, any) error{"json": json.Unmarshal, "yaml": yaml.Unmarshal, "template={{json .}}": json.Unmarshal} {
			var got labelled
			out := printed(t, output.Printer{Terminal: true}, format, everywhere(name, text))
			err := decode([]byte(out), &got)
			if value, ok := got.Labels[name]; err != nil || !ok || value != text {
				t.Fatalf("-o %s prints %q, which is read as %q, %v", format, out, got.Labels, err)
			}
		}
	})
}

func TestPrinter_AlignsByColumnsOfTheTerminal(t *testing.T) {
	t.Parallel()
	d := output.Document{View: func(bool) output.View {
		return output.View{Sections: []output.Section{{
			Columns: []output.Column{{Title: "título", Min: 8}, {Title: "n", Right: true}},
			Rows:    [][]string{{"Amélie", "1"}, {"東京", "22"}, {"Ame\u0301lie", "3"}, {"東京\u3000物語", "4"}, {"a\u202eb", "5"}},
		}}}
	}}
	const want = "TÍTULO       N\nAmélie       1\n東京        22\nAme\u0301lie       3\n東京\u3000物語   4\na\\u202eb     5\n"
	for _, p := range []output.Printer{{}, {ASCII: true, Letters: true}} {
		if got := printed(t, p, "table", d); got != want {
			t.Errorf("the table is\n%s\nwant\n%s", got, want)
		}
	}
	for width := 1; width < 16; width++ {
		for line := range strings.SplitSeq(printed(t, output.Printer{Width: func() int { return width }}, "table", d), "\n") {
			if !utf8.ValidString(line) || ansi.StringWidth(line) > width {
				t.Errorf("cut at %d columns: %q", width, line)
			}
		}
	}
}

func TestPrinter_TemplateKeepsItsOwnText(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ template, text, want string }{
		{`{{printf "\x1b[1m%s" .labels.a}}{{"\t"}}`, "\x1b[2J", "\x1b[1m\\x1b[2J\t\n"},
		{`{{eq .labels.a "\x1b"}} {{len .labels.a}}`, "\x1b", "true 1\n"},
		{`{{index .labels "a"}}`, "two\n\tlines 👩\u200d🚀", "two\n\tlines 👩\u200d🚀\n"},
	} {
		if got := printed(t, output.Printer{}, "template="+tc.template, everywhere("a", tc.text)); got != tc.want {
			t.Errorf("%s of %q = %q, want %q", tc.template, tc.text, got, tc.want)
		}
	}
}

func TestPrinter_EditsOnlyTablesThatHaveCommands(t *testing.T) {
	t.Parallel()
	d := output.Document{View: func(bool) output.View {
		columns, rows := []output.Column{{Title: "why"}}, [][]string{{"text"}}
		return output.View{Sections: []output.Section{{Columns: columns, Rows: rows, HasCommands: true}, {Columns: columns, Rows: rows}}}
	}}
	if got := printed(t, output.Printer{NoHeaders: true, Edit: strings.ToUpper}, "table", d); got != "TEXT\ntext\n" {
		t.Errorf("the tables are %q, want only the first one edited", got)
	}
}

func TestStreams_EscapeControls(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	if err := json.NewEncoder(output.JSONLines(&b)).Encode(json.RawMessage("\"é\u009b\u202e\x9b\"")); err != nil || b.String() != "\"é\\u009b\\u202e\ufffd\"\n" {
		t.Errorf("JSONLines wrote %q, %v", b.String(), err)
	}
	b.Reset()
	if _, err := fmt.Fprint(output.Completions(&b), "東京\tdown\x1b[2J\nbad\x1b[2J\tup\n:4\n"); err != nil || b.String() != "東京\tdown\\x1b[2J\n:4\n" {
		t.Errorf("Completions wrote %q, %v", b.String(), err)
	}
}
