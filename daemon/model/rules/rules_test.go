package rules_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/rules"
)

func parse(t testing.TB, text string) (all map[string]api.Rule) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// compile stores and compiles rules, as a collection does.
func compile(t testing.TB, all map[string]api.Rule, language string) *rules.Set {
	t.Helper()
	stored, err := rules.Encode("rules", all)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := rules.Decode(stored)
	if err != nil {
		t.Fatal(err)
	}
	set, err := rules.Compile(decoded, language)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestEncode_NamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	pins := func(list string) string { return `{"query":"a","pin":[` + list + `]}` }
	for rule, want := range map[string]string{
		`{"query":"a"}`:                               "rules.r: does nothing",
		`{"hide":["a"]}`:                              "rules.r: needs a query or a filter",
		`{"filter":" ","hide":["a"]}`:                 "rules.r: needs a query or a filter",
		`{"query":"?!","hide":["a"]}`:                 `rules.r.query: "?!" has no words`,
		`{"query":"a","match":"prefix","hide":["a"]}`: `rules.r.match: "prefix" is not one of exact, contains`,
		`{"filter":"brand = a","hide":["a"]}`:         "rules.r.filter: at position",
		`{"query":"a","hide":[""]}`:                   "rules.r.hide:",
		`{"query":"a","boost":["brand:a"]}`:           `rules.r.boost: "brand:a" does not end with a factor`,
		`{"query":"a","boost":["brand:a^101"]}`:       "rules.r.boost: the factor 101",

		`{"query":"` + strings.Repeat("a ", 17) + `","hide":["a"]}`:                               "rules.r.query: has 17 words, limit 16",
		`{"query":"a","hide":["a"],"from":"2027-02-01T00:00:00Z","until":"2027-01-01T00:00:00Z"}`: "rules.r.until: 2027-01-01T00:00:00Z is not after from",
		`{"query":"a","hide":["a"],"pin":[{"id":"a","position":1}]}`:                              `rules.r.pin: has the item "a", which the rule also hides`,

		pins(`{"id":"a"}`):                                      `rules.r.pin.position: is 0 for the item "a"; expected 1 to 1000`,
		pins(`{"id":"a","position":1001}`):                      "rules.r.pin.position: is 1001",
		pins(`{"position":1}`):                                  "rules.r.pin.id:",
		pins(`{"id":"a","position":1},{"id":"a","position":2}`): `rules.r.pin: has the item "a" twice`,
		pins(`{"id":"a","position":1},{"id":"b","position":1}`): "rules.r.pin: has two items at position 1",
	} {
		_, err := rules.Encode("rules", parse(t, `{"r":`+rule+`}`))
		if err == nil || !strings.HasPrefix(api.ProblemOf(err).Detail, want) {
			t.Errorf("%s: %v, want %s", rule, err, want)
		}
	}
}

func TestEncode_LimitsTheNumberAndTheSize(t *testing.T) {
	t.Parallel()
	many := func(n, idBytes int) map[string]api.Rule {
		all := map[string]api.Rule{}
		for i := range n {
			all[fmt.Sprint(i)] = api.Rule{Query: new("a"), Hide: []string{strings.Repeat("x", idBytes)}}
		}
		return all
	}

	if _, err := rules.Encode("rules", many(api.MaxRules, 200)); err != nil {
		t.Error(err)
	}
	for want, all := range map[string]map[string]api.Rule{"rules, limit 2000": many(api.MaxRules+1, 1), "bytes, limit 524288": many(api.MaxRules, 256)} {
		if _, err := rules.Encode("rules", all); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestApply_ChoosesTheRulesInOrderOfPrecedence(t *testing.T) {
	t.Parallel()
	all := parse(t, `{
		"all":        {"query":"","match":"contains"},
		"blank":      {"query":""},
		"boots":      {"query":"Boots"},
		"any-boots":  {"query":"boots","match":"contains"},
		"winter":     {"query":"winter boots","match":"contains"},
		"cafe":       {"query":"café crème"},
		"chinese":    {"query":"靴","match":"contains"},
		"red-boots":  {"query":"boots","filter":"colour:red"},
		"category":   {"filter":"category:shoes"},
		"two":        {"filter":"size:41|42,price<50"},
		"only-hats":  {"filter":"category:hats","match":"exact"},
		"january":    {"query":"sale","from":"2027-01-01T00:00:00Z","until":"2027-02-01T01:00:00+01:00"}
	}`)
	for name, rule := range all {
		rule.Hide = []string{"x"}
		all[name] = rule
	}
	set := compile(t, all, "english")

	for _, tc := range []struct{ text, filter, at, want string }{
		{"", "", "", "blank all"},
		{"BÓOT ", "", "", "boots any-boots all"},
		{"boo", "", "", "all"},
		{"boots boots", "", "", "any-boots all"},
		{"warm winter-boots", "", "", "winter any-boots all"},
		{"boots for winter", "", "", "any-boots all"},
		{"CAFE creme", "", "", "cafe all"},
		{"冬季靴子", "", "", "chinese all"},
		{"boots", `category:shoes,colour:"red"`, "", "red-boots boots any-boots category all"},
		{"sale", "", "2026-12-31T23:59:59Z", "all"},
		{"sale", "", "2027-01-01T00:00:00Z", "january all"},
		{"sale", "", "2027-02-01T00:00:00Z", "all"},

		{"feed", "", "", ""},
		{"feed", "brand:a,category:shoes", "", "category"},
		{"feed", "category:shoes|socks", "", ""},
		{"feed", "-category:shoes", "", ""},
		{"feed", "category:shoes OR brand:a", "", ""},
		{"feed", "price<50,size:42|41", "", "two"},
		{"feed", "price<51,size:42|41", "", ""},
		{"feed", "category:hats", "", "only-hats"},
		{"feed", "category:hats,brand:a", "", ""},
	} {
		conditions, err := filter.Parse(tc.filter)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := time.Parse(time.RFC3339, tc.at)
		effect := set.Apply(rules.Request{IsFeed: tc.text == "feed", Text: tc.text, Filter: conditions, At: at})
		if got := strings.Join(effect.Names, " "); got != tc.want {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}

func TestApply_ResolvesConflicts(t *testing.T) {
	t.Parallel()
	set := compile(t, parse(t, `{
		"a": {"query":"boots","match":"contains","pin":[{"id":"both","position":9},{"id":"late","position":1}],"hide":["hidden"]},
		"b": {"query":"boots","pin":[{"id":"hidden","position":3},{"id":"both","position":2},{"id":"first","position":1}]}
	}`), "english")

	got := set.Apply(rules.Request{Text: "boots"})
	if want := "[{{first 1} b} {{both 2} b} {{late 1} a}] [hidden]"; fmt.Sprint(got.Pins, got.Hidden) != want {
		t.Errorf("%v and %v, want %s", got.Pins, got.Hidden, want)
	}
	if got, want := rules.Positions([]int{1, 1, 2, 1, 4}), []int{1, 3, 2, 5, 4}; !slices.Equal(got, want) {
		t.Errorf("the positions are %v, want %v", got, want)
	}
}

func TestApply_LimitsThePinsOfSeveralRules(t *testing.T) {
	t.Parallel()
	all := map[string]api.Rule{}
	for i := range api.MaxPins + 1 {
		all[fmt.Sprintf("%03d", i)] = api.Rule{Query: new("boots"), Pin: []api.Pin{{ID: fmt.Sprint(i), Position: 1}}}
	}

	got := compile(t, all, "none").Apply(rules.Request{Text: "boots"})
	if len(got.Pins) != api.MaxPins || !got.IsTruncated || got.Pins[api.MaxPins-1].ID != "99" {
		t.Errorf("%d pins, truncated: %t", len(got.Pins), got.IsTruncated)
	}
}

// Whatever Encode accepts must compile, or no search of the collection would work.
func FuzzEncode(f *testing.F) {
	f.Add(`{"r":{"query":"winter boots","filter":"a:1|2,(b<3 OR c:d)","pin":[{"id":"a","position":1}],"boost":["a:1^2"]}}`, "winter boots")
	f.Add(`{"r":{"filter":"v:{a:1,b:2}","match":"exact","hide":["a"],"until":"2027-01-01T00:00:00+01:00"}}`, "")

	f.Fuzz(func(t *testing.T, text, query string) {
		var all map[string]api.Rule
		if json.Unmarshal([]byte(text), &all) != nil {
			return
		}
		stored, err := rules.Encode("rules", all)
		if err != nil {
			return
		}

		compile(t, all, "english").Apply(rules.Request{Text: strings.ToValidUTF8(query, " ")})
		decoded, _ := rules.Decode(stored)
		if again, err := rules.Encode("rules", decoded); !reflect.DeepEqual(again, stored) {
			t.Errorf("%s is stored again as %s: %v", stored, again, err)
		}
	})
}
