package data

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// shardMessages maps the fixtures of each message of a shard read to its type. A fixture is a message as a release encodes
// it, with every field set. A new field gets a new file, and a field may go once the previous release ignores it.
var shardMessages = map[string]reflect.Type{
	"testdata/shard-query-*.json": reflect.TypeFor[switchedQuery](),
	"testdata/shard-part-*.json":  reflect.TypeFor[ShardPart](),
}

func TestShardMessages_KeepEveryValueOfTheirFixtures(t *testing.T) {
	t.Parallel()
	for pattern, typ := range shardMessages {
		for file, released := range readFixtures(t, pattern) {
			message := reflect.New(typ).Interface()
			d := json.NewDecoder(bytes.NewReader(released))
			d.DisallowUnknownFields()
			if err := d.Decode(message); err != nil {
				t.Errorf("%s: %v", file, err)
				continue
			}
			encoded, err := json.Marshal(message)
			if err != nil {
				t.Fatal(err)
			}
			have := leaves(t, encoded)
			for path, want := range leaves(t, released) {
				if !slices.Equal(have[path], want) {
					t.Errorf("%s: %s is encoded as %v, want %v", file, path, have[path], want)
				}
			}
		}
	}
}

func TestShardMessages_HaveATagAndAFixtureForEveryField(t *testing.T) {
	t.Parallel()
	for pattern, typ := range shardMessages {
		covered := map[string][]any{}
		for _, released := range readFixtures(t, pattern) {
			maps.Copy(covered, leaves(t, released))
		}
		for _, path := range fieldPaths(t, typ, "") {
			if covered[path] == nil {
				t.Errorf("no fixture %s sets %s; add a file that does", pattern, path)
			}
		}
	}
}

// fieldPaths returns the paths that leaves finds in a value of typ whose maps have the single key "key". It fails the test
// for each field whose JSON name is not in a tag.
func fieldPaths(t *testing.T, typ reflect.Type, path string) (paths []string) {
	t.Helper()
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return fieldPaths(t, typ.Elem(), path)
	case reflect.Map:
		return fieldPaths(t, typ.Elem(), path+".key")
	case reflect.Struct:
	default:
		return []string{path}
	}
	if typ == reflect.TypeFor[filter.Condition]() && (strings.HasSuffix(path, ".Either") || strings.HasSuffix(path, ".Element")) {
		return []string{path + ".Attribute"} // The type contains itself, and its other fields are covered outside of groups.
	}
	if typ.PkgPath() == reflect.TypeFor[api.Problem]().PkgPath() {
		return nil // testenv/compat holds the types of the HTTP interface
	}
	for _, f := range reflect.VisibleFields(typ) {
		if f.Anonymous || !f.IsExported() {
			continue
		}
		switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name {
		case "":
			t.Errorf("%s.%s travels between members, and needs a JSON name in a tag", typ, f.Name)
		case "-":
		default:
			paths = append(paths, fieldPaths(t, f.Type, path+"."+name)...)
		}
	}
	return paths
}

// leaves returns the scalar values of a JSON document by their paths. The elements of an array share one path.
func leaves(t *testing.T, document []byte) map[string][]any {
	t.Helper()
	var root any
	if err := json.Unmarshal(document, &root); err != nil {
		t.Fatal(err)
	}
	all := map[string][]any{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, member := range v {
				walk(path+"."+name, member)
			}
		case []any:
			for _, element := range v {
				walk(path, element)
			}
		case nil:
		default:
			all[path] = append(all[path], v)
		}
	}
	walk("", root)
	return all
}

func readFixtures(t *testing.T, pattern string) map[string][]byte {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(files), err)
	}
	all := map[string][]byte{}
	for _, file := range files {
		all[file], err = os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}
