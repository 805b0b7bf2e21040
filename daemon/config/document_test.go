package config

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// docs/configuration.md contains a file with every setting at its default.
func TestDocument_HasEverySettingWithItsDefault(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")

	got, err := Parse("t.yaml", []byte(text), Flags{Name: "us-east"}, none)
	if err != nil {
		t.Fatal(err)
	}
	members, _, _ := strings.Cut(text, "\nreplication:")
	required := members + "\nauth: {peer_key_file: peer.key, key_file: api.keys}\n"
	want, err := Parse("t.yaml", []byte(required), Flags{Name: "us-east"}, none)
	if err != nil {
		t.Fatal(err)
	}
	got.lines, want.lines = nil, nil
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the document has other values than the defaults:\ngot  %+v\nwant %+v", got, want)
	}

	for section, keys := range settings(reflect.TypeFor[document]()) {
		if keys[0] == "" { // It is a single setting, not a section.
			if !strings.Contains("\n"+text, "\n# "+section+":") {
				t.Errorf("the document lacks %s", section)
			}
			continue
		}
		_, block, found := strings.Cut("\n"+text, "\n"+section+":")
		if end := regexp.MustCompile(`\n[a-z]`).FindStringIndex(block); end != nil {
			block = block[:end[0]]
		}
		for _, key := range keys {
			if !found || !regexp.MustCompile(`(?m)^[# -]+`+key+`:`).MatchString(block) {
				t.Errorf("the document lacks %s.%s", section, key)
			}
		}
	}
}

// settings returns the keys of each section of a file.
func settings(doc reflect.Type) map[string][]string {
	all := map[string][]string{}
	for section := range doc.Fields() {
		fields := section.Type
		if fields.Kind() == reflect.Slice {
			fields = fields.Elem()
		}
		for f := range fields.Fields() {
			all[section.Tag.Get("yaml")] = append(all[section.Tag.Get("yaml")], f.Tag.Get("yaml"))
		}
	}
	return all
}
