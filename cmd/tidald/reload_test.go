package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
)

func TestReloader_SeesTheVariablesOfTheNextStart(t *testing.T) {
	for name, c := range map[string]struct{ first, next, problem string }{
		"a harmless variable":          {"", "TIDAL_LOG_SLOW=2s", ""},
		"a wrong value":                {"", "TIDAL_HTTP=nonsense", "nonsense"},
		"a line without a value":       {"", "TIDAL_HTTP", "line 1"},
		"a file that is not in effect": {"TIDAL_LOG_SLOW=2s", "TIDAL_HTTP=nonsense", ""},
	} {
		dir := t.TempDir()
		write := func(file, text string) {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("tidal.yaml", "members: [{name: a, http_addr: '127.0.0.1:1', grpc_addr: '127.0.0.1:2'}]")
		write("tidald.env", c.first)

		flags := config.Flags{Config: filepath.Join(dir, "tidal.yaml"), Name: "a", DataDir: dir}
		reload := reloader(flags, flags.Config, func(string) string { return "" })
		write("tidald.env", c.next)

		_, err := reload()
		if c.problem == "" && err != nil || c.problem != "" && (err == nil || !strings.Contains(err.Error(), c.problem)) {
			t.Errorf("%s: %v, want %q", name, err, c.problem)
		}
	}
}

// A restore sets TIDAL_RESTORE for one start, and then deletes it from the file.
func TestReloader_ForgetsADeletedVariable(t *testing.T) {
	dir := t.TempDir()
	topology, variables := filepath.Join(dir, "tidal.yaml"), filepath.Join(dir, "tidald.env")
	for path, text := range map[string]string{
		topology:  "members: [{name: a, http_addr: '127.0.0.1:1', grpc_addr: '127.0.0.1:2'}]",
		variables: "TIDAL_RESTORE=/copy",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	environment := map[string]string{"TIDAL_RESTORE": "/copy", "TIDAL_NAME": "a"}
	flags := config.Flags{Config: topology, DataDir: dir}
	reload := reloader(flags, topology, func(name string) string { return environment[name] })
	if err := os.WriteFile(variables, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	next, err := reload()
	if err != nil {
		t.Fatal(err)
	}
	if next.Restore != "" || next.Name != "a" {
		t.Errorf("the next start would restore %q as member %q, want no restore as member a", next.Restore, next.Name)
	}
}
