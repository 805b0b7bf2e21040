package verbs_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

// schemas reads the schema of every kind, as the verb prints it.
func schemas(t *testing.T) map[string]map[string]any {
	t.Helper()
	_, out, _ := run(t, nil, "schema", "-o", "name")
	all := map[string]map[string]any{}
	for _, kind := range strings.Fields(out) {
		exit, out, errs := run(t, nil, "schema", kind)
		if exit != 0 || errs != "" {
			t.Fatalf("schema %s: exit %d, %s", kind, exit, errs)
		}
		var s map[string]any
		if err := json.Unmarshal([]byte(out), &s); err != nil {
			t.Fatalf("schema %s: %v", kind, err)
		}
		all[s["$id"].(string)] = s
	}
	return all
}

// Published schemas must stay compatible: the golden files may be extended, but not changed.
func TestSchema_EveryKind(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for id := range schemas(t) {
		kind := strings.TrimSuffix(strings.TrimPrefix(id, "tidalctl."), "/v1")
		_, out, _ := run(t, nil, "schema", kind)
		golden(t, "schema/"+kind+".json.golden", out)
	}
	_, out, _ := run(t, nil, "schema")
	golden(t, "schema/list.table.golden", out)
	if exit, out, errs := run(t, nil, "schema", "statsu"); exit != 5 || out != "" || !strings.Contains(errs, "did you mean: status") {
		t.Errorf("schema statsu: exit %d, %s%s", exit, out, errs)
	}
	if exit, out, _ := run(t, nil, "schema", "tidalctl.events/v1", "-o", "yaml"); exit != 0 || !strings.HasPrefix(out, "$schema: ") {
		t.Errorf("schema -o yaml: exit %d, %s", exit, out)
	}
}

// What every verb prints, well or not, is as its schema says. A verb that prints no document says so
// here.
func TestSchema_OfWhatEveryVerbPrints(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	all := schemas(t)
	lines, endpoints := everyVerb(t)
	without := []string{"tidalctl", "tidalctl completion", "tidalctl docs man", "tidalctl feeds follow", "tidalctl backup follow", "tidalctl fleet top", "tidalctl feeds forward"}
	io, _, _ := iostreams.Test()
	root := ctl.NewRoot(newFactory(t, io, nil), verbs.All)
	walk(root, func(_ []string, cmd *cobra.Command) {
		name := cmd.CommandPath()
		if !cmd.Runnable() || cmd.HasSubCommands() || slices.Contains(without, name) || strings.HasPrefix(name, "tidalctl help") {
			return
		}
		if len(lines[name]) == 0 {
			t.Errorf("no line of %s is checked against its schema", name)
		}
		for _, line := range lines[name] {
			var stalled sync.WaitGroup
			for _, endpoint := range endpoints {
				if name == "tidalctl join" { // it waits for its stall timeout on nearly every endpoint
					stalled.Go(func() { checkLine(t, all, line, endpoint) })
				} else {
					checkLine(t, all, line, endpoint)
				}
			}
			stalled.Wait()
		}
	})
}

// checkLine runs a command line against an endpoint, and checks every document that it prints.
func checkLine(t *testing.T, all map[string]map[string]any, line, endpoint string) {
	t.Helper()
	_, out, errs := run(t, []string{endpoint}, append(strings.Fields(line), "-o", "json")...)
	checkDocuments(t, all, line, out)
	for words := range strings.Lines(errs) { // progress and an error
		if strings.HasPrefix(words, "{") {
			checkDocuments(t, all, line, words)
		}
	}
}

// checkDocuments checks one document after the other.
func checkDocuments(t *testing.T, all map[string]map[string]any, line, documents string) {
	t.Helper()
	for dec := json.NewDecoder(strings.NewReader(documents)); dec.More(); {
		var document map[string]any
		if err := dec.Decode(&document); err != nil {
			t.Errorf("tidalctl %s: %v in\n%s", line, err, documents)
			return
		}
		id, _ := document["schema"].(string)
		if all[id] == nil {
			t.Errorf("tidalctl %s prints a document of kind %q, which has no schema", line, id)
		} else if err := check(all[id], document); err != nil {
			t.Errorf("tidalctl %s: %s: %v", line, id, err)
		}
	}
}

// check checks a value against a schema. It supports what our schemas use and fails on anything else. It is stricter
// in one way: a field that the schema does not have is an error.
func check(schema map[string]any, value any) error {
	for word, s := range schema {
		switch word {
		case "$schema", "$id", "description", "required", "additionalProperties":
		case "const":
			if value != s {
				return fmt.Errorf("%v, want %v", value, s)
			}
		case "type":
			names, several := s.([]any)
			if !several {
				names = []any{s}
			}
			if have := typeOf(value); !slices.Contains(names, any(have)) && !(have == "integer" && slices.Contains(names, any("number"))) {
				return fmt.Errorf("%v is %s, want %v", value, have, names)
			}
		case "format":
			if text, ok := value.(string); ok {
				if _, err := time.Parse(time.RFC3339Nano, text); s != "date-time" || err != nil {
					return fmt.Errorf("%q is no %v: %v", text, s, err)
				}
			}
		case "minimum":
			if n, ok := value.(float64); ok && n < s.(float64) {
				return fmt.Errorf("%v is below %v", n, s)
			}
		case "items":
			list, _ := value.([]any)
			for i, v := range list {
				if err := check(s.(map[string]any), v); err != nil {
					return fmt.Errorf("[%d]: %w", i, err)
				}
			}
		case "properties":
			object, ok := value.(map[string]any)
			if !ok {
				continue // null
			}
			known := s.(map[string]any)
			for name, v := range object {
				if known[name] == nil {
					return fmt.Errorf("field %q is not in the schema", name)
				}
				if err := check(known[name].(map[string]any), v); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
			required, _ := schema["required"].([]any)
			for _, name := range required {
				if _, there := object[name.(string)]; !there {
					return fmt.Errorf("field %q is missing", name)
				}
			}
		default:
			return fmt.Errorf("the schema says %q, which this test does not know", word)
		}
	}
	return nil
}

func typeOf(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case string:
		return "string"
	case []any:
		return "array"
	case float64:
		if v == math.Trunc(v) {
			return "integer"
		}
		return "number"
	}
	return "object"
}

// The check finds what it should: a schema that admits everything would prove nothing.
func TestSchema_TheCheckBites(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	status := schemas(t)["tidalctl.status/v1"]
	_, out, _ := run(t, []string{member(t, "ok")}, "status", "-o", "json")
	for name, spoil := range map[string]func(map[string]any){
		"a field that is missing":  func(d map[string]any) { delete(d, "quorum") },
		"a field of another type":  func(d map[string]any) { d["term"] = "7" },
		"a number below 0":         func(d map[string]any) { d["term"] = -1.0 },
		"an unknown field":         func(d map[string]any) { d["extra"] = 1.0 },
		"null where there is none": func(d map[string]any) { d["observer"] = nil },
		"a time that is none":      func(d map[string]any) { d["at"] = "yesterday" },
		"deep inside":              func(d map[string]any) { d["regions"].([]any)[0].(map[string]any)["name"] = 5.0 },
	} {
		var document map[string]any
		if err := json.Unmarshal([]byte(out), &document); err != nil {
			t.Fatal(err)
		}
		if err := check(status, document); err != nil {
			t.Fatalf("unbroken: %v", err)
		}
		spoil(document)
		if check(status, document) == nil {
			t.Errorf("%s is not found", name)
		}
	}
}
