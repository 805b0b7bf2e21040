//go:build soak

package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// listing is a search, a feed or a list of items that a program reads to its end.
type listing struct {
	route    string
	query    url.Values
	scope    *api.Scope // of a token; nil: the API key is used
	byOffset bool
	about    *collection
}

func (a *author) newListing(c *collection) *listing {
	query := url.Values{"collection": {c.name}, "fields": {""}, "limit": {pick(a.Rand, "17", "50", "1000", "1000")}, "consistency": {"linearizable"}}
	return &listing{route: "/search", query: query, byOffset: a.chance(20), about: c}
}

func (a *author) addListing(l *listing) {
	text := "GET " + l.route
	for _, name := range slices.Sorted(maps.Keys(l.query)) {
		text += " " + name + "=" + l.query.Get(name)
	}
	if l.scope != nil {
		text += " with a token for " + l.scope.Filter
	}

	var traits []trait
	if numericBoundOnMaker.MatchString(text) {
		traits = append(traits, boundsNamesByNumbers)
	}
	if endOfPeriod.MatchString(text) {
		traits = append(traits, endsWithPeriod)
	}
	a.add(step{text: strings.ReplaceAll(text, "\n", "%0A"), do: l.read, mayBeRefused: true, traits: traits})
}

// numericBoundOnMaker matches a condition such as maker>=3 or maker:Acme|1..2.
var numericBoundOnMaker = regexp.MustCompile(`maker(?:[<>]=?"?-?\d|:\S*\d"?\.\."?-?\d)`)

// endOfPeriod matches a condition such as added<=2025-03-10, added>2025 or released:2024-04..2025-01.
var endOfPeriod = regexp.MustCompile(`(?:added|released)[^,]*(?:<=|>|\.\.)"?\d{4}(?:\\?-\d\d){0,2}(?:$|[",|)}]| \pL)`)

func (s *side) token(scope api.Scope) string {
	token, err := client.ScopedToken(auth.EnvKey, apiKey, scope, time.Now().Add(time.Hour))
	if err != nil {
		s.t.Fatal(err)
	}
	return token
}

// read goes through all pages.
func (l *listing) read(s *side) outcome {
	credential := apiKey
	if l.scope != nil {
		credential = s.token(*l.scope)
	}
	query := maps.Clone(l.query)
	if l.route != "/items" {
		query.Set("require", "complete")
	}

	var first document
	var ids []string
	for {
		page := s.requestAs(credential, http.MethodGet, l.route+"?"+query.Encode(), nil)
		if page.refusal != "" {
			return page.outcome()
		}
		if first == nil {
			first = page.body
		}
		ids = append(ids, idsOf(page.body)...)

		next, hasNext := page.body["next"].(string)
		switch {
		case !hasNext:
			return l.outcome(first, ids)
		case len(ids) > api.MaxListLimit:
			return outcome{Refusal: "the pages do not end"}
		case l.byOffset && l.route != "/items":
			query.Set("offset", strconv.Itoa(len(ids)))
		default:
			query.Set("next", next)
		}
	}
}

// outcome returns what a program may rely on in the first page and in the ids of all pages.
func (l *listing) outcome(first document, ids []string) outcome {
	sorted := slices.Sorted(slices.Values(ids))
	o := outcome{Matches: sorted, Summary: []any{first["matches"], first["facets"], first["bounds"]}}
	if repeated := len(ids) - len(slices.Compact(slices.Clone(sorted))); len(ids) > 0 {
		o.Fields = document{"repeated": repeated}
	}
	if l.query.Has("sort") || l.route == "/items" {
		o.Order = ids
	}

	if l.query.Has("q") {
		// Items that lack words follow the matches.
		count, _ := first["matches"].(json.Number).Int64()
		o.Matches = slices.Sorted(slices.Values(ids[:min(int(count), len(ids))]))
		o.Partial = without(sorted, o.Matches)
		if count == 0 {
			o.Fields = nil
		}
		return o
	}

	// An item that a filter gains is one that its negation loses, and one that a token must not see.
	if o.Fields == nil {
		o.Fields = document{}
	}
	o.Fields["selected"] = len(ids)
	return o
}

func idsOf(page document) (ids []string) {
	for _, list := range []string{"results.id", "items.id"} {
		values, _ := valueAt(page, list).([]any)
		for _, id := range values {
			ids = append(ids, id.(string))
		}
	}
	return ids
}

func (a *author) search() { a.searchIn(a.anyCollection()) }

func (a *author) searchIn(c *collection) {
	l := a.newListing(c)
	a.drawWords(l)
	if a.chance(15) {
		a.drawFilter(l)
	}
	if a.chance(15) {
		a.drawSort(l)
	}
	a.drawSummary(l)
	a.addListing(l)
}

// drawWords adds a query as people type it.
func (a *author) drawWords(l *listing) {
	word, other := a.plainWord(), a.plainWord()
	if a.chance(20) {
		// Every analysis finds a word that a reader sees.
		l.query.Set("q", word)
		l.query.Set("typos", "false")
		return
	}

	title := a.anyValue(l.about, "title")
	l.query.Set("q", pick(a.Rand,
		title, title, `"`+title+`"`,
		word+" "+other, word+" for the "+other, word+" "+other+" "+a.plainWord()+" "+a.plainWord(),
		word+" -"+other, word+other, word[:3], mistype(a.Rand, word),
		pick(a.Rand, owners...)+"'s", word+"'s "+other,
		pick(a.Rand, markupWords...), pick(a.Rand, markupWords...)+" "+word,
		pick(a.Rand, "kt204dre", "2x4x8", "12v", "台所", "grosse", "List<String>", "help@fernhill.example", "i007")))
	if a.chance(20) {
		l.query.Set("match", "all")
	}
}

func (a *author) drawSummary(l *listing) {
	if a.chance(25) {
		l.query.Set("facets", pick(a.Rand, attributes...).path)
	}
	if a.chance(10) {
		l.query.Set("bounds", "cost,rating")
	}
}

// searchTitle checks a floor of quality: a title that has put its item first still does.
func (a *author) searchTitle() {
	c := a.anyCollection()
	title := a.anyValue(c, "title")
	query := url.Values{"collection": {c.name}, "q": {title}, "limit": {"1"}, "require": {"complete"}, "consistency": {"linearizable"}}

	a.add(step{text: fmt.Sprintf("the first result for %q in %s", title, c.name), do: func(s *side) outcome {
		page := s.request(http.MethodGet, "/search?"+query.Encode(), nil)
		first, _ := valueAt(page.body, "results.attrs.title").([]any)
		if len(first) == 1 && first[0] == title {
			return outcome{Fields: document{"the title is first": true}}
		}
		return outcome{Refusal: page.refusal, Detail: fmt.Sprint(page.detail, first)}
	}})
}

func (a *author) filter() {
	l := a.newListing(a.anyCollection())
	a.drawFilter(l)
	l.route = pick(a.Rand, "/search", "/search", "/feed", "/items")
	if l.route == "/search" {
		a.drawSummary(l)
	}
	a.addListing(l)
}

func (a *author) drawFilter(l *listing) { l.query.Set("filter", a.drawConditions(l)) }

func (a *author) drawConditions(l *listing) string {
	conditions := a.drawCondition(l)
	switch {
	case a.chance(15):
		return conditions + ", " + a.drawCondition(l)
	case a.chance(5):
		return conditions + " OR " + a.drawCondition(l)
	}
	return conditions
}

func (a *author) drawCondition(l *listing) string {
	attr := a.anyAttribute()
	if a.chance(15) {
		attr = maker
	}
	value := func() string {
		text := a.anyValue(l.about, attr.path)
		if _, err := time.Parse(time.RFC3339, text); err == nil && a.chance(40) {
			text = pick(a.Rand, text[:len(time.DateOnly)], text[:len(time.DateTime)], text[:len("2006-01")])
		}
		return a.quote(text)
	}

	name := pick(a.Rand, "", "", "", "-") + attr.path
	switch a.IntN(8) {
	case 0:
		return name + ":*"
	case 1:
		return name + ":" + value() + "|" + value()
	case 2:
		return name + ":" + value() + ".." + value()
	case 3, 4:
		return name + pick(a.Rand, "<", "<=", ">", ">=") + value()
	}
	return name + ":" + value()
}

// quote writes a value in one of the ways in which programs do.
func (a *author) quote(value string) string {
	escape := func(needsEscape func(rune) bool) string {
		var quoted strings.Builder
		for _, r := range value {
			if r == '"' || r == '\\' || needsEscape(r) {
				quoted.WriteByte('\\')
			}
			quoted.WriteRune(r)
		}
		return `"` + quoted.String() + `"`
	}

	switch a.IntN(6) {
	case 0:
		return value
	case 1: // as addslashes of PHP does
		return escape(func(r rune) bool { return r == '\'' })
	case 2, 3: // as the functions do that escape all punctuation
		return escape(func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	case 4:
		return toJSON(value)
	}
	return escape(func(rune) bool { return false })
}

func (a *author) sort() {
	l := a.newListing(a.anyCollection())
	l.route = pick(a.Rand, "/search", "/feed")
	a.drawSort(l)
	if a.chance(20) {
		a.drawFilter(l)
	}
	a.addListing(l)
}

func (a *author) drawSort(l *listing) {
	var keys []string
	for range pick(a.Rand, 1, 1, 1, 2) {
		attr := a.anyAttribute()
		if a.chance(10) {
			attr = attribute{path: "title"}
		}

		direction := pick(a.Rand, "asc", "desc")
		keys = append(keys, attr.path+":"+direction)
	}
	l.query.Set("sort", strings.Join(keys, ","))
}

func (a *author) searchWithToken() {
	l := a.newListing(a.anyCollection())
	l.scope = &api.Scope{Collections: []string{l.about.name}, Filter: a.drawConditions(l)}
	if a.chance(50) {
		a.drawWords(l)
	}
	a.addListing(l)
}

// continueAtCursor reads the second page of a sorted list with a cursor that an earlier step has got.
func (a *author) continueAtCursor() {
	name := a.anyCollection().name
	query := url.Values{"collection": {name}, "sort": {"cost:" + pick(a.Rand, "asc", "desc")}, "limit": {"15"}, "require": {"complete"}}
	path := pick(a.Rand, "/search?", "/feed?") + query.Encode()

	a.add(step{text: "GET " + path, do: func(s *side) outcome {
		page := s.request(http.MethodGet, path, nil)
		s.remembered["cursor"] = page.body["next"]
		return page.outcome("results.id")
	}})
	a.inviteUpgrade()
	a.add(step{text: "the next page of " + path, do: func(s *side) outcome {
		return s.request(http.MethodGet, fmt.Sprint(path, "&next=", s.remembered["cursor"]), nil).outcome("results.id")
	}})
}

func (a *author) readItem() {
	c := a.anyCollection()
	path := "/items/" + a.anyValue(c, "id") + "?consistency=linearizable&collection=" + c.name
	a.add(step{text: "GET " + path, mayBeRefused: true, do: func(s *side) outcome {
		return s.request(http.MethodGet, path, nil).outcome("id", "attrs", "signals.view.count")
	}})
}
