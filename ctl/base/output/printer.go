package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// Document is one answer.
type Document struct {
	// Kind names the schema: "status" makes "tidalctl.status/v1". Empty: the value is a document of
	// another making, and is printed as it is.
	Kind string

	// Value is the data; it marshals to a JSON object.
	Value any

	// Names is what -o name prints, one a line.
	Names []string

	// Exit is the exit code of a command that has printed the document; 0: it says nothing bad.
	Exit int

	// View makes what table and wide print. It must depend on Value alone.
	View func(wide bool) View
}

// Schema returns the schema of documents of a kind.
func Schema(kind string) string { return "tidalctl." + kind + "/v1" }

// Printer prints documents in one format. The zero value of every field but Out and Format is usable.
type Printer struct {
	Out    io.Writer
	Format Format

	Color     bool
	ASCII     bool
	NoHeaders bool

	// RowsOnly keeps everything but the rows of tables from Out. Print writes what matters of the rest to Remarks, unless that is nil.
	RowsOnly bool
	Remarks  io.Writer

	// Letters keeps the letters of all scripts in texts although ASCII is set. It is for UTF-8 terminals on which only
	// drawings are limited to ASCII.
	Letters bool

	// Terminal is set if Out is a terminal. A template then also escapes the line breaks and tabs in values.
	Terminal bool

	// Compact prints a JSON document on one line and separates YAML documents: for streams of them.
	Compact bool

	// Edit changes the texts of tables, and the lines above them; nil: they stay.
	Edit func(string) string

	// Width returns the columns at which lines of a table are cut; nil or 0 means never.
	Width func() int
}

// Print writes d in one piece.
func (p *Printer) Print(d Document) error {
	if err := p.print(d); err != nil {
		return &PrintError{Err: err}
	}
	return nil
}

func (p *Printer) print(d Document) error {
	b, err := p.Render(d)
	if err != nil {
		return err
	}
	if _, err := p.Out.Write(b); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return p.printRemarks(d)
}

// PrintError reports that a command's result could not be printed. It says nothing about the command's work.
type PrintError struct{ Err error }

func (e *PrintError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *PrintError) Unwrap() error { return e.Err }

// Render returns what Print writes.
func (p *Printer) Render(d Document) ([]byte, error) {
	switch p.Format.Name {
	case JSON:
		return p.json(d)
	case YAML:
		return p.yaml(d)
	case Name:
		var b bytes.Buffer
		for _, name := range d.Names {
			b.WriteString(p.Clean(name))
			b.WriteByte('\n')
		}
		return b.Bytes(), nil
	case Template:
		return p.template(d)
	default:
		view, _ := p.views(d)
		return p.text(view)
	}
}

// object marshals d's value with its schema as the first field.
func object(d Document) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(d.Value); err != nil {
		return nil, fmt.Errorf("encode %s: %w", d.Kind, err)
	}
	fields, ok := bytes.CutPrefix(escapeControls(bytes.TrimSpace(b.Bytes())), []byte("{"))
	if !ok {
		return nil, fmt.Errorf("encode %s: %T is not a JSON object", d.Kind, d.Value)
	}
	if d.Kind == "" {
		return append([]byte("{"), fields...), nil
	}
	head := `{"schema":"` + Schema(d.Kind) + `"`
	if len(fields) > 1 { // more than the closing brace
		head += ","
	}
	return append([]byte(head), fields...), nil
}

func (p *Printer) json(d Document) ([]byte, error) {
	obj, err := object(d)
	if err != nil || p.Compact {
		return append(obj, '\n'), err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, obj, "", "  "); err != nil {
		return nil, fmt.Errorf("indent %s: %w", d.Kind, err)
	}
	b.WriteByte('\n')
	return b.Bytes(), nil
}

// template runs the user's template over the document as JSON shows it, with its field names.
func (p *Printer) template(d Document) ([]byte, error) {
	obj, err := object(d)
	if err != nil {
		return nil, err
	}
	dec := json.NewDecoder(bytes.NewReader(obj))
	dec.UseNumber() // 64-bit indexes stay exact
	var data map[string]any
	if err := dec.Decode(&data); err != nil {
		return nil, fmt.Errorf("read back %s: %w", d.Kind, err)
	}
	var b bytes.Buffer
	if err := p.Format.template.Execute(&b, guard(data, p.Terminal)); err != nil {
		return nil, &FormatError{Template, err.Error()}
	}
	if !strings.HasSuffix(b.String(), "\n") {
		b.WriteByte('\n')
	}
	return b.Bytes(), nil
}
