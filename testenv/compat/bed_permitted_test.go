//go:build soak

package compat

import "slices"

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

// permitted is a difference between this tree and some releases that does not fail the bed.
type permitted struct {
	since string // the first release that behaves in the former way; empty: the first of all
	until string // the last one
	trait trait  // of the steps that may differ; empty: the bed does not compare this
	what  string
	harm  string // of the former result, for a correction
}

// corrections are the results of releases that no program could have wanted. The changelog lists each under the release after until.
var corrections = []permitted{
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

func allPermitted() (rows []*permitted) {
	for _, table := range [][]permitted{corrections, conflicts} {
		for i := range table {
			rows = append(rows, &table[i])
		}
	}
	return append(rows, &latestAnalysis)
}

// permission returns the row by which a step with these traits may have another result than in a release, or nil. No row permits a
// refusal.
func permission(commit string, traits []trait, got outcome) *permitted {
	if got.Refusal != "" {
		return nil
	}

	age := func(commit string) int {
		return slices.IndexFunc(releases, func(r release) bool { return r.commit == commit })
	}
	for _, row := range allPermitted() {
		coversRelease := age(row.since) <= age(commit) && age(commit) <= age(row.until)
		if coversRelease && row.trait != "" && slices.Contains(traits, row.trait) {
			return row
		}
	}
	return nil
}
