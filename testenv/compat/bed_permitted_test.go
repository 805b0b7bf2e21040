//go:build soak

package compat

import (
	"flag"
	"slices"
	"testing"
)

var failOnKnown = flag.Bool("fail-on-known", false, "also fail on the known regressions")

// trait is a property of a step. The function that draws a step names its traits, as narrowly as it can.
type trait string

const (
	boundWithoutZone        trait = "has a time without a zone"
	descendsOverMixedValues trait = "sorts values of several kinds in descending order"
	comparesDatabaseTimes   trait = "compares times whose zones are not written as in RFC 3339"
	sortsMonths             trait = "sorts months and days"
	escapeOfJSON            trait = `has an escape such as \n or \u0026 in a filter`
	matchesLackWords        trait = "has found no item with all words in the release"
	importsDatabaseSyntax   trait = "imports the arrays or the missing values of a database"
	importsWrappedValues    trait = "imports the Extended JSON of MongoDB into a new collection"
	importsVariants         trait = "imports Shopify's present export into a new collection"
	dependsOnAnalysis       trait = "has a query that the versions of the analysis treat differently"
	wordsOfNewCollection    trait = "has such a query for a collection that this tree has created"
)

// The name of a workload is the only trait of its requests.
const (
	searchesEverydayWords    trait = "search for an everyday word"
	searchesSeveralWords     trait = "search for several words"
	searchesPrefixes         trait = "autocomplete"
	searchesTypos            trait = "search with a typo"
	filteredPersonalizedFeed trait = "filtered personalized feed"
	coldStartFeed            trait = "cold-start feed"
)

// permitted is a difference between this tree and some releases that does not fail the bed.
type permitted struct {
	since string // the first release that behaves in the former way; empty: the first of all
	until string // the last one
	trait trait  // of the steps that may differ; empty: the bed does not compare this
	what  string
	harm  string // of the former result, for a correction

	// kind is the permitted kind of difference. The default, changedResult, includes addedResults.
	kind differenceKind
	// requests limits the row to these requests of a workload. If it is empty, the row applies to all of them.
	requests []string
	// maxRatios replaces maxWorkRatio in a row of the kind moreWork.
	maxRatios map[unit]float64
}

// corrections are the results of releases that no program could have wanted. The changelog lists each under the release after until.
var corrections = []permitted{
	{
		// The workloads lose only partial matches, which needs no permission.
		since: Release060, until: Release060,
		what: "an unfinished word is split only into distinctive, adjacent halves",
		harm: "toy listed every item with to and your, and red cand counted a lamp with can and Desk",
	},
	{
		since: Release050, until: Release050, trait: sortsMonths,
		what: "a month such as 2026-01 is sorted among the dates",
		harm: "a list by date had January 2004 after December 2026",
	},
	{
		until: Release040, trait: matchesLackWords,
		what: "if no item has all words, the matches are those with the words of the best result",
		harm: "hammock for the balcony counted and sorted the items with for and the, and no hammock",
	},
	{
		until: Release040, trait: comparesDatabaseTimes,
		what: "a time such as 2025-03-10 08:15:23+09 is compared as an instant",
		harm: "it was compared by its bytes, so a range lacked times within it and had others",
	},
	{
		until: Release040, trait: escapeOfJSON,
		what: "a quoted text in a filter has the escapes of JSON",
		harm: `"Salt \u0026 Stone" from a JSON encoder stood for Salt u0026 Stone, and selected nothing`,
	},
	{
		until: Release040, trait: importsDatabaseSyntax,
		what: "an import reads the arrays of PostgreSQL as lists, and null, NULL and 0000-00-00 as missing values",
		harm: "a whole array was one element, which no filter for one of its values found, and a missing date was sorted as a date",
	},
	{
		until: Release040, trait: importsWrappedValues,
		what: "a new collection gets the plain values of Extended JSON",
		harm: "prices and dates were objects, so filters and sorts by their names found no value",
	},
	{
		until: Release040, trait: importsVariants,
		what: "a new collection gets one item for each product of Shopify",
		harm: "each variant was an item, and all but the first had no title",
	},
}

// conflicts are the places where two releases disagree, and the later one stays.
var conflicts = []permitted{
	{until: Release030, what: "_score in a sort is the score, and no attribute"},
	{until: Release040, trait: boundWithoutZone, what: "a time without a zone is an instant in UTC, also after import --time-zone"},
	{until: Release040, trait: descendsOverMixedValues, what: "a descending sort begins with times and numbers"},
	{until: Release040, what: "require=complete waits for the index. The programs repeat a refused request, which works with both"},
}

var latestAnalysis = permitted{until: Release050, trait: wordsOfNewCollection, what: "a new collection gets the latest analysis"}

// improvements are intended changes that find relevant items which a release missed.
var improvements = []permitted{
	{
		since: Release050, until: Release050, trait: matchesLackWords, kind: addedResults,
		what: "if no item has all words, items with more words than the best result match too",
	},
}

// knownRegressions are released bugs. Remove each row together with its bug.
//
// The limits for allocations have a wider margin than those for statements, because they include background tasks.
var knownRegressions = []permitted{
	{
		until: Release050, trait: coldStartFeed, kind: moreWork,
		maxRatios: map[unit]float64{allocatedBytes: 9, executedStatements: 36},
		what:      "a cold-start feed searches for similar items",
	},
	{
		until: Release050, trait: searchesSeveralWords, kind: moreWork,
		maxRatios: map[unit]float64{allocatedBytes: 2.2, executedStatements: 2.4},
		what:      "a search for several words in long texts costs about twice as much",
	},
	{
		until: Release050, trait: searchesPrefixes, kind: moreWork,
		maxRatios: map[unit]float64{allocatedBytes: 2.4, executedStatements: 2.8},
		what:      "autocomplete of several words in long texts costs about twice as much",
	},
	{
		until: Release050, trait: searchesTypos, kind: moreWork,
		maxRatios: map[unit]float64{allocatedBytes: 1.9, executedStatements: 1.8},
		what:      "a search for several words with a typo in long texts costs slightly more than the limit",
	},
}

func knownRegressionRows() (rows []*permitted) {
	if *failOnKnown {
		return nil
	}

	for i := range knownRegressions {
		rows = append(rows, &knownRegressions[i])
	}
	return rows
}

func allPermitted() (rows []*permitted) {
	for _, table := range [][]permitted{corrections, conflicts, improvements} {
		for i := range table {
			rows = append(rows, &table[i])
		}
	}
	rows = append(rows, &latestAnalysis)
	return append(rows, knownRegressionRows()...)
}

// permission returns the row that permits a step with these traits to differ from a release as d describes, or nil.
func permission(commit string, traits []trait, d difference) *permitted {
	for _, row := range allPermitted() {
		hasTrait := row.trait != "" && slices.Contains(traits, row.trait)
		if hasTrait && row.covers(commit) && row.allows(d) {
			return row
		}
	}
	return nil
}

// covers reports whether a release has the former behaviour.
func (p *permitted) covers(commit string) bool {
	position := func(commit string) int {
		return slices.IndexFunc(releases, func(r release) bool { return r.commit == commit })
	}
	return position(p.since) <= position(commit) && position(commit) <= position(p.until)
}

func (p *permitted) allows(d difference) bool {
	if len(p.requests) > 0 && !slices.Contains(p.requests, d.request) {
		return false
	}

	switch d.kind {
	case changedResult:
		return p.kind == changedResult
	case addedResults:
		return p.kind == changedResult || p.kind == addedResults
	case moreWork:
		return p.kind == moreWork && d.ratio <= p.maxRatios[d.unit]
	default:
		return false
	}
}

func TestSoak_PermissionsAreNarrow(t *testing.T) {
	t.Parallel()
	additions := permitted{kind: addedResults, requests: []string{"ink"}}
	work := permitted{kind: moreWork, maxRatios: map[unit]float64{allocatedBytes: 3}}

	for _, tc := range []struct {
		name string
		row  permitted
		d    difference
		want bool
	}{
		{"a listed request", additions, difference{kind: addedResults, request: "ink"}, true},
		{"another request", additions, difference{kind: addedResults, request: "pen"}, false},
		{"a lost match", additions, difference{kind: changedResult, request: "ink"}, false},
		{"work within the limit", work, difference{kind: moreWork, unit: allocatedBytes, ratio: 3}, true},
		{"work above the limit", work, difference{kind: moreWork, unit: allocatedBytes, ratio: 3.1}, false},
		{"work in another unit", work, difference{kind: moreWork, unit: executedStatements, ratio: 2}, false},
		{"results instead of work", work, difference{kind: addedResults}, false},
		{"work instead of results", permitted{}, difference{kind: moreWork, unit: allocatedBytes, ratio: 2}, false},
		{"a refusal", permitted{}, difference{kind: newRefusal}, false},
	} {
		if got := tc.row.allows(tc.d); got != tc.want {
			t.Errorf("%s: allowed is %t, want %t", tc.name, got, tc.want)
		}
	}
}
