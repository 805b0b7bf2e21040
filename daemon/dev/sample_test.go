package dev

import (
	"encoding/binary"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/index/vector"
)

func TestSample_IsWhatItsDocumentSays(t *testing.T) {
	films, err := parseFilms(movies)
	if err != nil {
		t.Fatalf("parseFilms: %v", err)
	}
	seen := map[string]bool{}
	unvoted := 0
	for _, f := range films {
		if f.ID == "" || seen[f.ID] {
			t.Errorf("id %q is empty or stands twice", f.ID)
		}
		seen[f.ID] = true
		if f.Votes <= 0 {
			unvoted++
		}
	}
	if len(films) != 3200 || unvoted != 26 {
		t.Errorf("%d films, %d without votes, want 3200 and 26", len(films), unvoted)
	}
}

func TestOptions_RefuseWhatCannotBe(t *testing.T) {
	good := Options{Nodes: 3, HTTPBase: 9500, GRPCBase: 9600}
	if err := good.validate(); err != nil {
		t.Fatalf("validate(%+v) = %v", good, err)
	}
	for name, spoil := range map[string]func(*Options){
		"no nodes":        func(o *Options) { o.Nodes = 0 },
		"too many nodes":  func(o *Options) { o.Nodes = 8 },
		"a port too high": func(o *Options) { o.HTTPBase = 65533 },
		"overlap":         func(o *Options) { o.GRPCBase = o.HTTPBase + 2 },
		"time backwards":  func(o *Options) { o.For = -1 },
		"load, no sample": func(o *Options) { o.Load, o.Empty = true, true },
	} {
		o := good
		spoil(&o)
		if _, ok := o.validate().(*UsageError); !ok {
			t.Errorf("%s: validate = %v, want a usage error", name, o.validate())
		}
	}
}

// The data of a cluster is only kept in an empty directory, or in that of an earlier run.
func TestDirectory_RefusesWhatIsNotItsOwn(t *testing.T) {
	for _, tc := range []struct {
		name  string
		holds map[string]string // content by name
		own   bool
	}{
		{"empty", nil, true},
		{"a fresh file system", map[string]string{"lost+found": ""}, true},
		{"a run that was cut short", map[string]string{"peer.key": "k"}, true},
		{"a disk for a member", map[string]string{"us-east/": ""}, true},
		{"an earlier run", map[string]string{"tidal.yaml": configHead + "members:\n", "us-east.log": ""}, true},
		{"notes of a user", map[string]string{"notes.txt": "x"}, false},
		{"configuration of a user", map[string]string{"tidal.yaml": "members:\n"}, false},
		{"a member's data", map[string]string{"member": "x", "votes": "y"}, false},
	} {
		dir := t.TempDir()
		for name, content := range tc.holds {
			path := filepath.Join(dir, name)
			write := func() error { return os.WriteFile(path, []byte(content), 0o600) }
			if strings.HasSuffix(name, "/") {
				write = func() error { return os.Mkdir(path, 0o700) }
			}
			if err := write(); err != nil {
				t.Fatal(err)
			}
		}
		_, _, err := Options{Dir: dir}.directory()
		if _, refused := err.(*UsageError); refused == tc.own || tc.own && err != nil {
			t.Errorf("%s: directory = %v, want it to be taken: %t", tc.name, err, tc.own)
		}
	}
}

// The users differ, and each has seen mostly two genres.
func TestUsers_PreferTwoGenres(t *testing.T) {
	films, err := parseFilms(movies)
	if err != nil {
		t.Fatal(err)
	}
	genre := map[string]string{}
	for _, f := range films {
		genre[f.ID] = f.Genre
	}
	count := map[string]map[string]int{}
	for _, s := range drawUsers(films) {
		if count[s.User] == nil {
			count[s.User] = map[string]int{}
		}
		count[s.User][genre[s.Item]]++
	}
	if len(count) != users {
		t.Errorf("%d users, want %d", len(count), users)
	}
	for user, genres := range count {
		most := slices.Sorted(maps.Values(genres))
		slices.Reverse(most)
		if len(most) < 2 || most[0]+most[1] < userViews*4/5 {
			t.Errorf("%s has seen %v, want mostly two genres", user, genres)
		}
	}
}

// The nearest film to one of a series is another one of it.
func TestVectors_ShowWhatFilmsShare(t *testing.T) {
	films, err := parseFilms(movies)
	if err != nil {
		t.Fatal(err)
	}
	vectors := map[string][]byte{}
	for _, f := range films {
		v, err := vectorOf(f)
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range v {
			vectors[f.ID] = binary.LittleEndian.AppendUint32(vectors[f.ID], math.Float32bits(x))
		}
	}
	best := ""
	for id := range vectors {
		if id != "m0369" && (best == "" || vector.Cosine(vectors["m0369"], vectors[id]) > vector.Cosine(vectors["m0369"], vectors[best])) {
			best = id
		}
	}
	i := slices.IndexFunc(films, func(f film) bool { return f.ID == best })
	if !strings.Contains(string(films[i].line), "Godfather") {
		t.Errorf("the film most like The Godfather is %s", films[i].line)
	}
}

// A setting that no member accepts is refused before a member starts. A value can be a list or a map.
func TestWriteConfig_RefusesWrongSettings(t *testing.T) {
	o := Options{Nodes: 1, HTTPBase: 9500, GRPCBase: 9600, Set: []string{"events.cluster=carts", "events.labels={region: eu}"}}
	write := func() error {
		dir := t.TempDir()
		settings, err := o.settings()
		if err != nil {
			t.Fatal(err)
		}
		return writeConfig(dir, filepath.Join(dir, configName), o.members(dir), settings)
	}
	if err := write(); err != nil {
		t.Errorf("with a map: %v", err)
	}
	o.Set = append(o.Set, "events.nope=1")
	if _, ok := write().(*UsageError); !ok {
		t.Errorf("with an unknown setting: %v, want a usage error", write())
	}
}

// onOutput is a writer that calls a function.
type onOutput func()

func (f onOutput) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

// An error of announce would stop the whole cluster.
func TestAnnounce_NeedsNoMemberAfterItsFirstLine(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	defer member.Close()
	members := []api.DevMember{{Name: "a", HTTP: member.URL}}
	var words strings.Builder
	o := Options{JSON: true, Out: onOutput(member.Close), Err: &words}
	if err := o.announce(t.Context(), newClient(members, ""), t.TempDir(), members); err != nil || !strings.Contains(words.String(), "voters up") {
		t.Errorf("announce = %v, and has printed %q", err, words.String())
	}
}
