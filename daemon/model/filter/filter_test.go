package filter_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

var long = strings.Repeat("x", 300)

var items = []struct{ id, attrs string }{
	{"a", `{"at":"2024-01-01T01:00:00+02:00","brand":{"name":"Acme"},"day":"2021-05-01","genre":"Drama","price":"25.00","rating":8,"shop":4223372036854775806,"tag":["size:S"],"title":"Alien (1979)"}`},
	{"b", `{"at":"2024-01-01T00:00:00Z","brand":{"name":"Acme"},"brand.name":"Zed","genre":"Drama","grade":"A*","price":"100.00","rating":6,"shop":4223372036854775807,"title":"Law and Order","url":"` + long + `"}`},
	{"c", `{"at":"2024-01-01T00:00:00.5Z","brand":[{"name":["Bolt"]},{"name":null}],"genre":"Western","grade":null,"price":"9.50","rating":9,"shop":-4223372036854775805,"title":"Star Wars: A, B","weight (kg)":2}`},
	{"1", `{"":"e","grade":"*","new":true,"price":"unknown","title":"(500) Days"}`},
}

var selections = map[string]string{
	"": "abc1", "genre:Drama, rating:7..": "a", " genre : Drama | Western , - rating : 6 ": "ac",
	"rating>8": "c", "rating >= 8": "ac", "rating<8": "b", "rating<=8": "ab", "rating:>7": "ac", "rating:<7|>8": "bc", "-rating>6": "b1",
	"rating:7..inf": "ac", "rating:8.0": "a", "rating:a..": "", "new:0..": "", "new:true": "1",
	"id:a|b": "ab", "-id:a": "bc1", "id:1.0": "", "id>a": "bc",
	"brand.name:Acme": "a", "brand.name:Zed|Bolt": "bc", "-brand.name:*": "1", "grade:*": "b1", `grade:"*"`: "1", "grade:A*": "b",
	"price:10..50": "a", "price>10": "ab", "day:2020..2022": "a",
	"shop:4223372036854775807..": "b", "shop<4223372036854775807": "ac", "shop<-4223372036854775804": "c", "shop>4.223372036854775806e18": "b",
	"at<2024-01-01T00:00:00Z": "a", "at>2024-01-01T00:00:00Z": "c", "at:2023-12-31T23:00:00Z": "a",
	`at:"2024-01-01T01:00:00+01:00".."2024-01-01T00:00:01Z"`: "bc", `title:"Star Wars: A, A".."Star Wars: A, C"`: "c",
	"title:Alien (1979)|Law and Order|(500) Days": "ab1", "title:Star Wars: A": "", "weight (kg):2": "c", "tag:size:M|size:S": "a",
	"url:" + long: "b", `"":e`: "1", "url:https://example.com/?a=1&b=2": "",
}

func TestFilter_Selects(t *testing.T) {
	t.Parallel()
	for text, want := range selections {
		f, err := filter.Parse(text)
		got := ""
		for _, item := range items {
			if f.Matches(item.id, []byte(item.attrs)) {
				got += item.id
			}
		}
		if err != nil || got != want {
			t.Errorf("%s selects %q, want %q; error %v", text, got, want, err)
		}
	}
}

// refusals has a ^ where each error points.
var refusals = []string{
	"genre:^", "genre^", "a:b,^,", "a:b,^", "a:b|^", "a:^..", `a:^"b`, `a:"b"^c`, "a:^\xff", strings.Repeat("a:b,", 16) + "^a:b",
	"genre:Drama ^AND rating:7..", "genre:Drama OR Comedy^", "genre:Drama ^and rating > 7", "genre:Drama ^rating:7..", "a:b;^c:d", "a:b ^&& c:d",
	"a:b |^| c:d", "genre:Drama|^year:1994", "rating:7..9 ^AND a:b", "rating>7 ^year<2000", `a:"b" ^AND c:d`, "genre:Drama,Comedy^",
	"genre^=Drama", "genre ^!= Drama", "a^<>1", "a:^=b", "a:^!=b", "a:^!b", "^!a:b", "^NOT a:b", "a:^(b|c)", "a:^[1,2]", "a:^[1 TO 5]",
	"a ^IN [b]", "a ^EXISTS", "a:1 ^TO 5", "price^[gte]:5", "a:^gte:5", `^{"a":1}`, "a:^'b'", "a:^null", "title:Star^*", "^_exists_:a",
	"a:7^...9", "a:1..2^..3", "a:^9..7", "a:^10..9", "a:^b..a", "a:7..^<9", "a:7..^*", "a>^", "a>1^|2", "1<a^<5", `a>^""`, "a>^now-1d",
	"a>2024-01-01T00:00:00^ 02:00", "a:^2024-01-01T00:00:00Z..2024-01-01T01:00:00+02:00",
	"a:^2024-01-02 00:00..2024-01-01 00:00",
	"^a:1 OR b:2, c:3", "c:3, ^a:1 OR b:2", "(a:1^, b:2)", "^(a:1 OR b:2", "(^(a:1 OR b:2) OR c:3)", "(a:1 OR b:2) ^OR c:3", "a:1 OR ^(b:2)",
	"(a:1)^b", "(^)", "(a:1 ^or b:2)", "a^{b:1", "a{}^", "a{b:1,^}", "a{b^{c:1}}", "a{b:1 ^OR c:2}", "a{b:1}^c", "id^{a:1}", "a{^(b:1 OR c:2)}",
	"-a(b:1^)", "a b:1^}", "-a^{b:1", "a.^{b:1}", "a.*^{b:1}", "a{b:c^)}", "a:1 OR b:c^)", "(a:1 ^OR)", "a:1 OR b:c ^OR", "(a:b ^or c)", "a{b:c ^or d}", "(a:b\u00a0^OR\u00a0c:d)",
	"a{" + strings.Repeat("b:1,", 16) + "^b:1}", strings.Repeat("a:1 OR ", 16) + "^a:1",
}

func TestParse_SaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for _, marked := range refusals {
		before, after, _ := strings.Cut(marked, "^")
		f, err := filter.Parse(before + after)
		if e, ok := errors.AsType[*filter.Error](err); !ok || e.Position != len(before) || e.Suggestion == "" {
			t.Errorf("%s: %v, %v; want an error at %d", marked, f, err, len(before))
		}
	}
	for text, want := range map[string]string{
		"genre:":                   `at position 6: a value of "genre" is missing; write * for any value, or "" for the empty string`,
		"a!=b":                     "at position 1: != is not an operator; negate a condition with a minus, as in -genre:Drama",
		strings.Repeat("a:b,", 17): "at position 64: more than 16 conditions; join the values of one attribute, as in -id:a|b|c",
	} {
		if _, err := filter.Parse(text); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestCondition_SaysWhatPostingsCannotDecide(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"a:b|c": true, "-c:d": true, "a:1..2": false, "a>=1": false, "a:2024-01-01T00:00:00Z": false,
		"a>1": false, "a:*": false, "id:a": false, "a.b:c": false, "a:" + long: false, long + ":a": false,
		`a:"` + strings.Repeat(`\"`, 65) + `"`: false,
	} {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := f[0].Indexed(); got != want {
			t.Errorf("%s: indexed is %t, want %t", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range selections {
		f.Add(text)
	}
	for text := range groupSelections {
		f.Add(text)
	}
	for text := range readBy040 {
		f.Add(text)
	}
	for _, marked := range refusals {
		f.Add(strings.Replace(marked, "^", "", 1))
	}
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := filter.Parse(text)
		if err != nil {
			if e, ok := errors.AsType[*filter.Error](err); !ok || e.Position < 0 || e.Position > len(text) || e.Suggestion == "" {
				t.Fatalf("%q: %#v", text, err)
			}
		}
		// A shard gets the same filter.
		var sent filter.Filter
		wire, err := json.Marshal(parsed)
		if err = errors.Join(err, json.Unmarshal(wire, &sent)); err != nil || !reflect.DeepEqual(sent, parsed) {
			t.Fatalf("%q arrives as %v, not %v: %v", text, sent, parsed, err)
		}
		for _, c := range parsed {
			if len(c.Either) > 0 { // Only its alternatives can be negated.
				c = c.Either[0]
			}
			not := c
			not.Not = !c.Not
			for _, item := range items {
				if (filter.Filter{c}).Matches(item.id, []byte(item.attrs)) == (filter.Filter{not}).Matches(item.id, []byte(item.attrs)) {
					t.Fatalf("%q and its negation agree about item %s", text, item.id)
				}
			}
		}
		// In quotes, any value can be asked for, and any name within the limit of 1,024 bytes.
		text = strings.ToValidUTF8(text, "?")
		name := strings.ToValidUTF8(text[:min(len(text), 1024)], "")
		if name == filter.ID {
			return
		}
		attrs := `{"` + string(filter.Key(name)) + `":"` + string(filter.Key(text)) + `"}`
		parsed, err = filter.Parse(`"` + quote(name) + `":"` + quote(text) + `"`)
		if err != nil || !parsed.Matches("a", []byte(attrs)) || parsed.Matches("a", []byte(`{}`)) {
			t.Fatalf("%q in quotes: %v, %v", text, parsed, err)
		}
	})
}

func TestTest_FindsALargeNumberInAnySpelling(t *testing.T) {
	t.Parallel()
	equal := [][]string{
		{"1e16", "10000000000000000", "10000000000000000.0"},
		{"10000000000000001"},
		{"-2.5E+22", "-25000000000000000000000"},
	}
	for i, values := range equal {
		for _, value := range values {
			holds := filter.Condition{Attribute: "v", Values: []string{value}}.Test()
			for j, others := range equal {
				for _, other := range others {
					asText := holds([]byte(`"` + other + `"`))
					if got := holds([]byte(other)); got != (i == j) || asText != (other == value) {
						t.Errorf("v:%s holds for the number %s: %t, and for that text: %t", value, other, got, asText)
					}
				}
			}
		}
	}
}
