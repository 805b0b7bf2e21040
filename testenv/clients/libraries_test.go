//go:build soak && linux

package clients

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/gauge"
)

// bed is what the tests share, because building the packages and starting members takes most of their time.
type bed struct {
	installation
	tidald        string
	cluster       *cluster.Cluster // three members without keys
	plain, secure site
}

func TestSoak_Libraries(t *testing.T) {
	b := bed{installation: install(t), tidald: testenv.Tidald(t)}
	t.Run("PythonLinters", b.pythonLinters)
	t.Run("TypeScriptLinter", b.typeScriptLinter)
	t.Run("ReleasedAPIs", b.releasedAPIs)
	t.Run("InstallFromGit", b.installFromGit)

	b.cluster = cluster.Start(t, b.tidald, cluster.Options{})
	b.plain, b.secure = siteOf(b.cluster), startSecure(t, b.tidald)
	t.Run("OwnTests", b.ownTests)
	t.Run("Readmes", b.readmes)
	t.Run("Guide", b.guide)

	t.Run("LostResponses", b.lostResponses)
	t.Run("UnknownOutcome", b.unknownOutcome)
	t.Run("RefusedRecord", b.refusedRecord)
	t.Run("Sync", b.syncs)
	t.Run("OwnWrites", b.ownWrites)
	t.Run("Multi", b.multi)
	t.Run("Rules", b.rules)
	t.Run("ChangeFeed", b.changeFeed)
	t.Run("TooManyRequests", b.tooManyRequests)
	t.Run("TLS", b.privateAuthority)
	t.Run("Token", b.token)
	t.Run("CommonJS", b.commonJS)
	t.Run("KilledLeader", b.killedLeader)

	b.cluster.Stop()
	t.Run("LimitedKey", b.limitedToCollections)
	t.Run("PythonServers", b.pythonServers)
	t.Run("NextJS", b.nextJS)
	t.Run("FullDisk", b.fullDisk)
}

// mypy also checks the programs of the documents, as a user's own run of it would.
func (b bed) pythonLinters(t *testing.T) {
	dir := filepath.Join(b.sources, "python")
	here, err := filepath.Abs(".")
	must(t, err)
	run(t, dir, nil, "ruff", "check", "--config", "pyproject.toml", ".", here)
	run(t, dir, nil, "ruff", "format", "--config", "pyproject.toml", "--diff", ".", here)

	mypy := []string{"mypy", "src"}
	for _, name := range []string{"asgi.py", "wsgi.py", "burst.py", "driver.py", "films.py", "search.py", "shop.py"} {
		mypy = append(mypy, filepath.Join(b.project, name))
	}
	run(t, dir, nil, mypy...)
}

func (b bed) typeScriptLinter(t *testing.T) {
	run(t, filepath.Join(b.sources, "typescript"), nil, "node_modules/.bin/eslint", "--max-warnings", "0")
}

// The repository has the package at the same path as the real one, and includes changes that are not committed there.
func (b bed) installFromGit(t *testing.T) {
	repository := filepath.Dir(filepath.Dir(b.sources))
	run(t, repository, nil, "git", "init", "--quiet")
	run(t, repository, nil, "git", "add", "ctl/client/python")
	run(t, repository, nil, "git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--quiet", "--no-gpg-sign", "--message", "Add")

	python := virtualEnvironment(t, "git+file://"+repository+"#subdirectory=ctl/client/python")
	const check = `import importlib.resources, tidaldb; print(tidaldb.quote("a"), (importlib.resources.files(tidaldb) / "py.typed").is_file())`
	if got, want := run(t, t.TempDir(), nil, python, "-c", check), "\"a\" True\n"; got != want {
		t.Errorf("the installed package printed %q, want %q", got, want)
	}
}

// The tests of each package run against what was installed, and not against its sources.
func (b bed) ownTests(t *testing.T) {
	env := []string{"TIDAL_URL=" + strings.Join(b.plain.endpoints, ",")}
	run(t, b.project, env, b.python, "-m", "unittest", "discover", "--start-directory", filepath.Join(b.sources, "python", "tests"))

	tests, err := filepath.Glob(filepath.Join(b.project, "*.test.ts"))
	if len(tests) == 0 {
		t.Fatalf("the TypeScript package has no tests: %v", err)
	}
	run(t, b.project, env, slices.Concat([]string{"node", "--test"}, tests)...)
}

// BenchmarkSignals writes 100,000 signals of as many users for 1,000 items to three members, with each client in turn. The time
// includes making the records, but not the start of a program. It reports the median rate of each client, and its share of Go's.
func BenchmarkSignals(b *testing.B) {
	const signals = 100_000
	drivers := install(b).drivers()
	s := siteOf(cluster.Start(b, testenv.Tidald(b), cluster.Options{}))

	rates := map[string][]float64{}
	for round := 0; b.Loop(); round++ {
		for _, d := range drivers {
			shop, k := s.prepare(b, fmt.Sprint(d.name, round), api.Schema{})
			k.Signals, k.Items = signals, 1000
			r := d.run(b, k)
			wantViews(b, shop, "i0", signals/k.Items)
			rates[d.name] = append(rates[d.name], signals/r.Seconds)
		}
	}

	median := func(name string) float64 { return gauge.Median(rates[name]) }
	for _, d := range drivers {
		b.ReportMetric(median(d.name), d.name+"-signals/s")
		b.ReportMetric(median(d.name)/median("go"), d.name+"/go")
	}
}
