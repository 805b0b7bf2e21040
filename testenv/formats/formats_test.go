package formats

import (
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

var update = flag.Bool("update", false, "add new fields of messages to the fixture")

const daemon = "../../daemon/"

// fixtures returns the samples in files whose lines are "name: hex".
func fixtures(t *testing.T, pattern string) map[string][]byte {
	t.Helper()
	files, err := filepath.Glob(daemon + pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(files), err)
	}
	all := map[string][]byte{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			name, sample, _ := strings.Cut(strings.TrimSpace(line), ": ")
			if all[filepath.Base(file)+" "+name], err = hex.DecodeString(sample); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
		}
	}
	return all
}

// Every kind of entry and of record that a log can have is in a fixture.
func TestFixtures_HaveEveryKind(t *testing.T) {
	t.Parallel()
	has := map[string]bool{
		command.ScopeEntry + " empty":   true, // no bytes
		command.ScopeEntry + " genesis": true, // in no log; package membership has its fixture
	}
	for name, payload := range fixtures(t, "command/testdata/payloads-*.txt") {
		e, err := command.Decode(payload)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		has[command.ScopeEntry+" "+e.Kind.String()] = true
		for e.Kind == command.KindWrites && e.Writes.Len() > 0 {
			for records, _ := e.Writes.Next(); records.Next(); {
				kind := records.Kind()
				if kind == command.RecordItem && records.Item().Created != 0 {
					kind = command.RecordAgedItem
				}
				has[command.ScopeRecord+" "+kind.String()] = true
			}
		}
	}
	for _, k := range command.Kinds() {
		if !has[k.Scope+" "+k.Name] {
			t.Errorf("no fixture has the %s %s", k.Scope, k.Name)
		}
	}
}

// Every table of a state has a key in a fixture.
func TestFixtures_HaveEveryTable(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile(daemon + "model/entity/keys.go")
	if err != nil {
		t.Fatal(err)
	}
	has := map[byte]bool{}
	for name, sample := range fixtures(t, "model/entity/testdata/records-*.txt") {
		if strings.Contains(name, " key ") {
			has[sample[0]] = true
		}
	}
	tables := regexp.MustCompile(`\btable(\w+) += 0x(\w\w)`).FindAllStringSubmatch(string(source), -1)
	for _, table := range tables {
		if n, err := strconv.ParseUint(table[2], 16, 8); err != nil || !has[byte(n)] {
			t.Errorf("no fixture has a key of the table %s, 0x%s: %v", table[1], table[2], err)
		}
	}
	if len(tables) < 20 {
		t.Errorf("keys.go has %d tables", len(tables))
	}
}

// The messages between members keep every field that a release has had, with its number and type.
func TestMessages_KeepTheirFields(t *testing.T) {
	t.Parallel()
	const file = "testdata/messages.txt"
	var have []string
	var add func(protoreflect.MessageDescriptors)
	add = func(all protoreflect.MessageDescriptors) {
		for i := range all.Len() {
			m := all.Get(i)
			for j := range m.Fields().Len() {
				f := m.Fields().Get(j)
				kind := f.Kind().String()
				if f.Message() != nil {
					kind = string(f.Message().FullName())
				}
				have = append(have, fmt.Sprintf("%s %s = %d %s %s", m.FullName(), f.Name(), f.Number(), f.Cardinality(), kind))
			}
			add(m.Messages())
		}
	}
	add(peerpb.File_peer_proto.Messages())
	add(proxypb.File_proxy_proto.Messages())
	text, err := os.ReadFile(file)
	if err != nil && !*update {
		t.Fatal(err)
	}
	kept := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, field := range kept {
		if field != "" && !slices.Contains(have, field) {
			t.Errorf("a release has the field %q, and this binary does not", field)
		}
	}
	if !slices.Equal(kept, have) && *update && !t.Failed() {
		err = os.WriteFile(file, []byte(strings.Join(have, "\n")+"\n"), 0o644)
	} else if len(kept) < len(have) {
		t.Errorf("%s lacks new fields: go test ./testenv/formats -update adds them", file)
	}
	if err != nil {
		t.Error(err)
	}
}
