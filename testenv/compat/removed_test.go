//go:build soak

package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// removal is a part of the last release's interfaces that this tree has dropped on purpose.
type removal struct {
	name  string // how the changelog refers to it
	lines string // a regular expression for the lines of the surface, or the changes to the Go API
}

var removals = []removal{
	{"tidalctl history", `^(command|flag) tidalctl history\b|^document history\b`},
	{"backup redelete", `^(command|flag) tidalctl backup redelete\b|^document backup-redeleted\b`},
	{"GET /cluster/history", `^route GET /cluster/history\b|^schema History\b|^json api\.History `},
	{"POST /cluster/reconcile/snapshot", `^route POST /cluster/reconcile/snapshot\b|^json api\.Exchange `},
	{"POST /internal/writes", `^route POST /internal/writes\b`},
	{"analysis_ignored", `\banalysis_ignored\b|: Declared\.AnalysisIgnored: removed`},
	{"Client.History", `: (\(\*Client\)\.)?History: removed`},
	{"ErrLogUnsupported", `^ctl/client: Err(LogUnsupported|NoBackupRecord|NoSetup|NotKept): removed`},
	{"Tombstone.Told", `^daemon/api: .*Tombstone\)?\.(Told|MarshalJSON|UnmarshalJSON): removed`},
	{"HeaderInternal", `^daemon/api: (Exchange|MaxAddrBytes|Header(From|Internal|KeyName)): removed`},
	{"MaxRecoverPlanBytes", `^daemon/api: MaxRecoverPlanBytes: value changed from 1048576 to 16777216$`},
	{"LimitKeys", `^daemon/api: Limit(Keys|Sources): removed`},
}

// unannounced returns the lines that no removal covers.
func unannounced(t *testing.T, lines []string) []string {
	t.Helper()
	for _, r := range removals {
		lines = slices.DeleteFunc(lines, regexp.MustCompile(r.lines).MatchString)
	}
	return lines
}

func TestSoak_ChangelogNamesEveryRemoval(t *testing.T) {
	t.Parallel()
	newestSection := strings.Split(readFile(t, root, "CHANGELOG.md"), "\n## ")[1]
	for _, r := range removals {
		if !strings.Contains(newestSection, r.name) {
			t.Errorf("the changelog does not mention the removal of %s", r.name)
		}
	}
}
