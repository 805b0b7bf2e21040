package filter_test

import (
	"encoding/json"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

var products = []struct{ id, attrs string }{
	{"a", `{"city":"Portland OR","owner":"ann","price":30,"variants":[{"id":1,"size":"L","stock":0},{"id":2,"size":"M","stock":3}]}`},
	{"b", `{"owner":"bob","price":10,"public":true,"title":"Alien (1979)","variants":[{"size":"L","stock":2}]}`},
	{"c", `{"owner":"bob","price{eur}":5,"state":"OR","variants":{"size":"S","stock":0}}`},
	{"d", `{"owner":"OR Tambo","variants.size":"L","variants.stock":1}`},
	{"e", `{"variants":[{"options":[{"name":"Size","value":"L"},{"name":"Fit","value":"M"}]},{"options":[{"name":"Size","value":"S"}]}]}`},
}

var groupSelections = map[string]string{
	"variants.size:L, variants.stock>0": "abd", "variants{size:L, stock>0}": "bd", "-variants{size:L, stock>0}": "ace",
	` "variants" { size : "L" | M , stock : 1.. } `: "abd", "variants{-size:L}": "ace", "variants{size:*, -stock:0}": "abd",
	"variants{id:1.0, size:L}": "a", "variants{id:2, size:L}": "", "variants.options{name:Size, value:M}": "",
	"variants.options{name:Size, value:S}": "e", "variants{options.name:Fit, options.value:S}": "",

	"owner:ann OR public:true": "ab", "(owner:ann OR public:true), price<20": "b", "price<20,(owner:ann OR public:true)": "b",
	"-(owner:ann OR public:true)": "cde", "-owner:* OR id:a": "ae", "(owner:ann)": "a", `owner:"ann" OR owner:"bob"`: "abc",
	"price:20.. OR public:true": "ab", "price>20 OR public:*": "ab", "(public:true OR price:20..)": "ab", "owner:x|ann OR id:c|d": "acd",
	"(title:Alien (1979) OR id:c)": "bc", "(id:c OR title:Alien (1979))": "bc", "variants{size:S} OR variants{size:M, stock>0}": "ac",
	"(owner:ann OR public:true), (price<20 OR id:c)": "b",

	// These have no groups.
	"city:Portland OR": "a", "city:Portland OR , price:30": "a", "state:CA|OR": "c", "state: OR": "c", "owner: OR Tambo": "d",
	`state:OR OR city:"Portland OR"`: "ac", "owner::-)": "", "price{eur}>4": "c", `owner:"ann OR id:b"`: "",
}

func selectedProducts(f filter.Filter) (ids string) {
	for _, p := range products {
		if f.Matches(p.id, []byte(p.attrs)) {
			ids += p.id
		}
	}
	return ids
}

func TestGroups_Select(t *testing.T) {
	t.Parallel()
	for text, want := range groupSelections {
		f, err := filter.Parse(text)
		if got := selectedProducts(f); err != nil || got != want {
			t.Errorf("%s selects %q, want %q; error %v", text, got, want, err)
		}
	}
}

func TestWithoutChoices_OpensOneAttribute(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"variants{size:L, stock>0}":                       "abd",
		"variants{size:L}":                                "abcde",
		"-variants{size:L}":                               "ce",
		"(variants.size:L OR variants.size:S), owner:ann": "a",
		"variants.size:S OR owner:ann":                    "ac",
	} {
		f, err := filter.Parse(text)
		rest, _ := f.WithoutChoices("variants.size")
		if got := selectedProducts(rest); err != nil || got != want {
			t.Errorf("%s without its sizes selects %q, want %q; error %v", text, got, want, err)
		}
	}
}

func TestParse_ReadsWhatAJSONEncoderWrites(t *testing.T) {
	t.Parallel()
	for _, quoted := range []string{`"M\u00fcller"`, `"Salt \u0026 Stone"`, `"In\/Out"`, `"\b\f\n\r\t\"\\"`, `"\ud83d\uDE00"`, `"C:\\new"`, `"\ufffd"`} {
		var want string
		if err := json.Unmarshal([]byte(quoted), &want); err != nil {
			t.Fatal(err)
		}
		f, err := filter.Parse(quoted + ":" + quoted)
		if err != nil || f[0].Attribute != want || f[0].Values[0] != want {
			t.Errorf("%s is read as %v: %v", quoted, f, err)
		}
	}
}
