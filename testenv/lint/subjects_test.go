package lint

import (
	"slices"
	"strings"
	"testing"
)

// everywhere lists the subjects that any package may import.
const everywhere = "daemon/api daemon/base daemon/fields"

// clientGenerator writes the types of the Python and TypeScript clients from the server's routes. No program links it.
const clientGenerator = "ctl/client/gen"

// These are groups of subjects that several rows refer to.
const (
	// shared is what tidalctl has in common with a member: settings, credentials and formats.
	shared = "daemon/auth daemon/backup daemon/command daemon/config daemon/model daemon/record"
	// member is everything below the server.
	member = shared + " daemon/cluster daemon/datadir daemon/index daemon/query daemon/replication daemon/state " +
		"daemon/stream daemon/transport daemon/wal"
	// toolkit is the part of ctl that the console and the runbooks may use.
	toolkit = "ctl/base ctl/client ctl/doctor"
)

// subjects lists the other subjects that each one may import. The packages of one subject may import each other.
var subjects = map[string]string{
	"daemon/api":         "",
	"daemon/base":        "",
	"daemon/fields":      "",
	"daemon/auth":        "",
	"daemon/config":      "",
	"daemon/model":       "",
	"daemon/state":       "",
	"daemon/wal":         "",
	"daemon/command":     "daemon/model",
	"daemon/datadir":     "daemon/model",
	"daemon/record":      "daemon/command daemon/model",
	"daemon/backup":      "daemon/auth daemon/command daemon/model",
	"daemon/transport":   "daemon/auth daemon/command",
	"daemon/index":       "daemon/model daemon/state",
	"daemon/query":       "daemon/index daemon/model daemon/state",
	"daemon/replication": "daemon/backup daemon/command daemon/datadir daemon/index daemon/model daemon/state daemon/transport daemon/wal",
	"daemon/stream":      "daemon/auth daemon/command daemon/model daemon/record daemon/replication daemon/state",
	"daemon/cluster": "daemon/backup daemon/command daemon/datadir daemon/model daemon/query daemon/replication daemon/state " +
		"daemon/stream daemon/transport daemon/wal",
	"daemon/server": member,
	"daemon":        member + " daemon/server",
	"daemon/dev":    "daemon/auth daemon/backup daemon/config",

	"ctl/base":     "",
	"ctl/client":   "daemon/backup",
	"ctl/bench":    "",
	"ctl/doctor":   "ctl/base daemon/model",
	"ctl/forward":  "ctl/base ctl/client daemon/auth",
	"ctl/data":     "ctl/base ctl/client daemon/backup daemon/command daemon/model",
	"ctl/hosts":    "ctl/base ctl/client ctl/data daemon/auth daemon/backup daemon/config",
	"ctl/contexts": "ctl/base ctl/client ctl/hosts daemon/auth daemon/backup",
	"ctl":          "ctl/base ctl/client ctl/contexts daemon/backup",
	"runbooks":     toolkit,
	"tui":          toolkit + " daemon/model",
	"ctl/verbs":    toolkit + " " + shared + " ctl ctl/bench ctl/contexts ctl/data ctl/forward ctl/hosts runbooks tui",
	"completions":  "ctl ctl/base ctl/verbs",

	"cmd/internal": "",
	"cmd/tidalctl": "cmd/internal ctl ctl/base ctl/verbs",
	"cmd/tidald":   member + " cmd/internal ctl/base daemon daemon/dev daemon/server",
}

// subjectOf returns the subject that a package belongs to. Each directory directly in cmd, ctl or daemon is a subject,
// and so is each top-level directory.
func subjectOf(pkg string) string {
	parts := strings.Split(pkg, "/")
	if len(parts) > 1 && slices.Contains([]string{"cmd", "ctl", "daemon"}, parts[0]) {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}

// mayImport reports whether the table of subjects allows the package from to import the package to.
func mayImport(from, to string) bool {
	importer := subjectOf(from)
	others, known := subjects[importer]
	allowed := strings.Fields(importer + " " + everywhere + " " + others)
	return known && slices.Contains(allowed, subjectOf(to))
}

func TestMayImport_DecidesBySubject(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"daemon/query", "daemon/query/rank", true},
		{"daemon/query/rank", "daemon/query", true},
		{"daemon/query/rank", "daemon/state", true},
		{"daemon/wal", "daemon/base/durable", true},
		{"daemon/server/httpd", "daemon/query/rank", true},
		{"daemon/query/rank", "daemon/server/httpd", false},
		{"daemon/query/rank", "daemon/replication/apply", false},
		{"daemon/replication/apply", "daemon/query/rank", false},
		{"daemon/state", "daemon", false},
		{"runbooks/report", "ctl/doctor/verdict", true},
		{"runbooks/report", "ctl", false},
		{"daemon/unlisted", "daemon/api", false},
	} {
		if got := mayImport(c.from, c.to); got != c.want {
			t.Errorf("mayImport(%s, %s) = %v, want %v", c.from, c.to, got, c.want)
		}
	}
}

func TestImports_FollowTheSubjects(t *testing.T) {
	exists := map[string]bool{}
	for _, p := range packages(t) {
		if strings.HasPrefix(p.path, "testenv") || testOnly(p.path) || p.path == clientGenerator {
			continue
		}

		subject := subjectOf(p.path)
		exists[subject] = true
		if _, known := subjects[subject]; !known {
			t.Errorf("%s has no row in the table of subjects; a new package is usually a child of an existing subject", subject)
			continue
		}

		for _, f := range p.files {
			if !f.test { // A test may import anything, as far as the compiler finds no cycle.
				checkImports(t, p.path, f)
			}
		}
	}

	for subject := range subjects {
		if !exists[subject] {
			t.Errorf("the table of subjects lists %s, which has no packages", subject)
		}
	}
}

func checkImports(t *testing.T, pkg string, f file) {
	t.Helper()
	for _, imported := range f.ours() {
		switch {
		case strings.HasPrefix(imported, "testenv") || testOnly(imported):
			t.Errorf("%s imports %s, which only tests may", f.name, imported)
		case !mayImport(pkg, imported):
			t.Errorf("%s imports %s, but %s may not import %s", f.name, imported, subjectOf(pkg), subjectOf(imported))
		}
	}
}
