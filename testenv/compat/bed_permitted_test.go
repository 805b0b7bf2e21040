//go:build soak

package compat

import (
	"slices"
	"testing"
)

// trait is a property of a step. The function that draws a step names its traits, as narrowly as it can.
type trait string

// The name of a workload is the only trait of its requests.
const (
	searchesEverydayWords    trait = "search for an everyday word"
	searchesSeveralWords     trait = "search for several words"
	searchesPrefixes         trait = "autocomplete"
	searchesTypos            trait = "search with a typo"
	filteredPersonalizedFeed trait = "filtered personalized feed"
	coldStartFeed            trait = "cold-start feed"
)

// The traits of drawn steps.
const (
	boundsNamesByNumbers trait = "a numeric bound on an attribute that holds names"
	endsWithPeriod       trait = "a bound at the end of a day, a month or a year"
	hasMissingCode       trait = "a file with a placeholder in a column of codes"
)

// The traits of the examples in bed_breaks_test.go.
const (
	boundsQuantities          trait = "a numeric bound on quantities"
	groupsByBlank             trait = "distinct on an empty string"
	joinsNamesInArray         trait = "several attributes in one element of an array"
	searchesListedNumber      trait = "a search for a number in search.fields"
	usesTokenWithUser         trait = "a search without user, with a token that has a sub"
	omitsPrivacySettings      trait = "a PUT that omits personal_feeds and search.fields"
	omitsCollectionInSource   trait = "a source's deletion without a collection"
	importsCodes              trait = "a file with a column of codes"
	importsUnits              trait = "a file with a column of one unit"
	importsFloatIDs           trait = "a file with ids such as 12901.0"
	importsEscapedLineBreaks  trait = "a file with a backslash and an n in its prose"
	importsFormulaGuards      trait = "a file with a formula guard"
	importsVariableProduct    trait = "a WooCommerce export with a variable product"
	importsPlaceholderUser    trait = "an event whose user is NULL"
	importsNegativeSignalType trait = "an event of the type not_like"
	importsUnchangedItem      trait = "a repeated import of an item"
	syncsReturningItem        trait = "an item that one sync lacks, and the next has again"
	importsOverOwnSynonyms    trait = "an export that is imported over other synonyms"
	recreatesFeed             trait = "feeds create for an existing feed"
)

// permitted is an intended difference between this tree and the last release.
type permitted struct {
	trait trait // of the steps that may differ
	what  string

	// kind is the permitted kind of difference. The default, changedResult, includes addedResults.
	kind differenceKind
	// requests limits the row to these requests of a workload. If it is empty, the row applies to all of them.
	requests []string
	// maxRatios replaces maxWorkRatio in a row of the kind moreWork.
	maxRatios map[unit]float64
}

// permittedDifferences lists the intended differences from 0.8.0. The changelog describes each under "Before you upgrade".
// It also lists new refusals, and changes that need several members, which no row can express.
var permittedDifferences = []*permitted{
	{trait: boundsNamesByNumbers, what: "a numeric bound no longer compares strings bytewise"},
	{trait: endsWithPeriod, what: "a bound covers its whole period"},
	{trait: hasMissingCode, what: "an import leaves out a missing code, as it does a missing number"},

	{trait: boundsQuantities, what: "a quantity is compared by its number"},
	{trait: groupsByBlank, what: "an empty string is no longer a group", kind: addedResults},
	{trait: joinsNamesInArray, what: "each element is one name"},
	{trait: searchesListedNumber, what: "analyzer version 5 searches those numbers", kind: addedResults},
	{trait: usesTokenWithUser, what: "the search omits the items that the token's user has hidden"},
	{trait: omitsPrivacySettings, what: "both keep their values"},
	{trait: omitsCollectionInSource, what: "it goes to the source's collection"},
	{trait: importsCodes, what: "codes become strings"},
	{trait: importsUnits, what: "the values become numbers"},
	{trait: importsFloatIDs, what: "the id is read as 12901"},
	{trait: importsEscapedLineBreaks, what: "they become a line break"},
	{trait: importsFormulaGuards, what: "the apostrophe is removed"},
	{trait: importsVariableProduct, what: "the product gets the parent of its variations"},
	{trait: importsPlaceholderUser, what: "the event has no user"},
	{trait: importsNegativeSignalType, what: "the type means dislike"},
	{trait: importsUnchangedItem, what: "an item that would not change is not written"},
	{trait: syncsReturningItem, what: "the item keeps its signals"},
	{trait: importsOverOwnSynonyms, what: "the target keeps its own synonyms"},
	{trait: recreatesFeed, what: "the feed keeps the settings that are omitted"},
}

// permission returns the row that permits a step with these traits to differ from the last release as d describes, or nil.
func permission(traits []trait, d difference) *permitted {
	for _, row := range permittedDifferences {
		if slices.Contains(traits, row.trait) && row.allows(d) {
			return row
		}
	}
	return nil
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
