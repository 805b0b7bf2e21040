package contexts_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// contextsReader returns a function that reads one new file of contexts, as each command does when it starts.
func contextsReader(t *testing.T) func() contexts.List {
	env := map[string]string{"XDG_CONFIG_HOME": filepath.Join(t.TempDir(), "config")}
	return func() contexts.List {
		t.Helper()
		all, err := contexts.Select(func(name string) string { return env[name] }, &contexts.Flags{}).List()
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
}

func contextAt(name string) contexts.Info {
	return contexts.Info{Name: name, Endpoints: []string{"http://" + name}}
}

func TestContexts_KeepAllThatAreAddedAtOnce(t *testing.T) {
	t.Parallel()
	const commands = 8
	read := contextsReader(t)
	empty := read()

	var adding sync.WaitGroup
	for i := range commands {
		adding.Go(func() {
			if err := empty.Add(contextAt(fmt.Sprint("c", i)), false); err != nil {
				t.Error(err)
			}
		})
	}
	adding.Wait()

	if got := read().Contexts; len(got) != commands {
		t.Errorf("%d of %d contexts remain: %v", len(got), commands, got)
	}
}

// A command has read the file, and other commands change it before the first one writes.
func TestContexts_DecideByThePresentFile(t *testing.T) {
	t.Parallel()
	read := contextsReader(t)
	succeed := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	succeed(read().Add(contextAt("a"), true))
	succeed(read().Add(contextAt("b"), false))
	succeed(read().Add(contextAt("c"), false))
	stale := read()

	succeed(read().Use("b"))
	succeed(stale.Remove("a"))
	if current := read().Current; current != "b" {
		t.Errorf("after the removal of the former default, the default is %q, want b", current)
	}

	succeed(read().Remove("c"))
	for what, err := range map[string]error{"use": stale.Use("c"), "remove": stale.Remove("c")} {
		if _, ok := errors.AsType[*cmderr.NotFoundError](err); !ok {
			t.Errorf("%s of a removed context: %v", what, err)
		}
	}

	succeed(read().Add(contextAt("d"), false))
	if fault := ctl.Explain(stale.Add(contextAt("d"), false), ctl.ImpactChange); fault.Exit != exitcode.Refused {
		t.Errorf("the second addition of a name: %+v", fault)
	}

	for _, url := range []string{"http://b2", "http://b3"} {
		succeed(stale.ChangeEndpoints("b", func(urls []string) []string { return append(urls, url) }))
	}
	if got := read().Contexts[0].Endpoints; !slices.Equal(got, []string{"http://b", "http://b2", "http://b3"}) {
		t.Errorf("the endpoints are %v", got)
	}
}
