//go:build soak

package compat

import (
	"encoding/json"
	"errors"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/cluster"
)

// jsonSchema is the part of JSON Schema that determines the names and types of fields.
type jsonSchema struct {
	Ref        string                `json:"$ref"`
	Type       any                   `json:"type"` // a name or a list of names
	Enum       []any                 `json:"enum"`
	Properties map[string]jsonSchema `json:"properties"`
	Items      *jsonSchema           `json:"items"`
	Values     *jsonSchema           `json:"additionalProperties"`
	OneOf      []jsonSchema          `json:"oneOf"`
	AnyOf      []jsonSchema          `json:"anyOf"`
}

// UnmarshalJSON also accepts the schemas true and false, which have no fields.
func (j *jsonSchema) UnmarshalJSON(text []byte) error {
	if string(text) == "true" || string(text) == "false" {
		return nil
	}
	type plain jsonSchema
	return json.Unmarshal(text, (*plain)(j))
}

// addSchema adds the type of the value called name, and the fields in it.
func (s surface) addSchema(name string, schema jsonSchema) {
	if schema.Ref != "" {
		s.add("%s %s", name, path.Base(schema.Ref))
	}
	types, isList := schema.Type.([]any)
	if !isList {
		types = []any{schema.Type}
	}
	for _, typ := range types {
		if typ != nil && typ != "null" { // the releases differ in how they describe a nil slice or map
			s.add("%s %s", name, typ)
		}
	}
	for _, value := range schema.Enum {
		s.add("%s = %v", name, value)
	}
	for field, inner := range schema.Properties {
		s.addSchema(name+"."+field, inner)
	}
	if schema.Items != nil {
		s.addSchema(name+"[]", *schema.Items)
	}
	if schema.Values != nil {
		s.addSchema(name+".*", *schema.Values)
	}
	for _, alternative := range slices.Concat(schema.OneOf, schema.AnyOf) {
		s.addSchema(name, alternative)
	}
}

// addOpenAPI adds the parameters and bodies of the routes, as a running member describes them.
func (s surface) addOpenAPI(t *testing.T, tidald string) {
	t.Helper()
	type body struct {
		Content map[string]struct{ Schema jsonSchema }
	}
	var document struct {
		Paths map[string]map[string]struct {
			Parameters []struct {
				Name, In string
				Schema   jsonSchema
			}
			RequestBody body
			Responses   map[string]body
		}
		Components struct{ Schemas map[string]jsonSchema }
	}
	c := cluster.Start(t, tidald, cluster.Options{Nodes: 1})
	defer c.Stop()
	if err := c.Get(c.Members[0], "/openapi.json", &document); err != nil {
		t.Fatal(err)
	}
	for name, schema := range document.Components.Schemas {
		s.addSchema("schema "+name, schema)
	}
	for route, methods := range document.Paths {
		for method, operation := range methods {
			name := "route " + strings.ToUpper(method) + " " + route
			for _, p := range operation.Parameters {
				if p.In == "query" {
					s.addSchema(name+" ?"+p.Name, p.Schema)
				}
			}
			for media, content := range operation.RequestBody.Content {
				s.addSchema(name+" request "+media, content.Schema)
			}
			for status, response := range operation.Responses {
				s.add("%s %s", name, status)
				for media, content := range response.Content {
					s.addSchema(name+" "+status+" "+media, content.Schema)
				}
			}
		}
	}
}

// addDocuments adds the fields of each document that tidalctl prints with -o json.
func (s surface) addDocuments(t *testing.T, tidalctl string) {
	t.Helper()
	for kind := range strings.FieldsSeq(output(t, tidalctl, "schema", "-o", "name")) {
		var schema jsonSchema
		if err := json.Unmarshal([]byte(output(t, tidalctl, "schema", kind)), &schema); err != nil {
			t.Fatalf("schema of %s: %v", kind, err)
		}
		s.addSchema("document "+kind, schema)
	}
}

var (
	flagLine    = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)(?: \S+)?(?:  |$)`)
	commandLine = regexp.MustCompile(`(?m)(?:^  |\(also ")([a-z][\w-]*) `) // Two commands with one job share an entry.

	// globalFlags matches the paragraph that only names the inherited flags, and namedFlag each of them.
	globalFlags = regexp.MustCompile(`(?m)^Global Flags \(.*?\):((?:.+\n)+)`)
	namedFlag   = regexp.MustCompile(`(?:(-\w)/)?(--[\w-]+)`)
)

// addCommand adds a command with the flags and the subcommands that its help text lists.
func (s surface) addCommand(t *testing.T, program string, words []string, text string) {
	t.Helper()
	name := strings.Join(append([]string{filepath.Base(program)}, words...), " ")
	s.add("command %s", name)
	flags := flagLine.FindAllStringSubmatch(text, -1)
	if paragraph := globalFlags.FindStringSubmatch(text); paragraph != nil {
		flags = append(flags, namedFlag.FindAllStringSubmatch(paragraph[1], -1)...)
	}
	for _, m := range flags {
		s.add("flag %s %s", name, m[2])
		s.add("flag %s %s %s", name, m[2], m[1])
	}

	// The help omits --yes where it has no effect, but scripts still pass it.
	if help(t, program, append(slices.Clone(words), "--yes")) != "" {
		s.add("flag %s --yes", name)
	}

	tried := map[string]bool{filepath.Base(program): true, "help": true}
	for _, m := range commandLine.FindAllStringSubmatch(text, -1) {
		if tried[m[1]] {
			continue
		}
		tried[m[1]] = true
		// For a word that is not a subcommand, the program fails or prints the help of the parent.
		child := append(slices.Clone(words), m[1])
		if childText := help(t, program, child); childText != "" && childText != text {
			s.addCommand(t, program, child, childText)
		}
	}
}

// help returns the help text of a command, or "" if the program rejects the command.
func help(t *testing.T, program string, words []string) string {
	t.Helper()
	out, code := execute(t, program, append(slices.Clone(words), "--help")...)
	if code != 0 {
		return ""
	}
	return out
}

// addExit adds the exit code of one invocation.
func (s surface) addExit(t *testing.T, program string, args ...string) {
	t.Helper()
	_, code := execute(t, program, args...)
	s.add("exit %s %s %d", filepath.Base(program), strings.Join(args, " "), code)
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, code := execute(t, program, args...)
	if code != 0 {
		t.Fatalf("%s %q exits with %d", program, args, code)
	}
	return out
}

// execute runs a program without the user's environment and configuration, and returns its standard output and exit code.
func execute(t *testing.T, program string, args ...string) (string, int) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=" + cmd.Dir, "NO_COLOR=1"}
	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}
