package openapi

import (
	"cmp"
	_ "embed"
	"reflect"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/schema"
)

//go:embed fields.txt
var fieldsText string

// texts holds the descriptions from fields.txt, keyed by "Schema" or "Schema.field".
type texts map[string]string

func parseTexts(table string) texts {
	all, section := texts{}, ""
	for line := range strings.Lines(table) {
		name, text, ok := strings.Cut(strings.TrimSpace(line), ":")
		switch {
		case !ok || strings.HasPrefix(name, "#"):
		case strings.HasPrefix(line, " "):
			all[section+"."+name] = strings.TrimSpace(text)
		default:
			section, all[name] = name, strings.TrimSpace(text)
		}
	}
	return all
}

// describe adds descriptions to s, the schema of struct t. A missing description fails a test rather than the
// request for the document.
func (all texts) describe(t reflect.Type, s *schema.Schema) {
	s.Description = all[schema.Name(t)]
	for _, p := range *s.Properties {
		p.Schema.Description = cmp.Or(all.ofField(t, p.Name), all["*."+p.Name])
	}
}

// ofField returns the description of the named field of t or of a struct that t embeds, or "" if there is
// none.
func (all texts) ofField(t reflect.Type, name string) string {
	text := all[schema.Name(t)+"."+name]
	for f := range t.Fields() {
		if text == "" && f.Anonymous && f.Type.Kind() == reflect.Struct {
			text = all.ofField(f.Type, name)
		}
	}
	return text
}
