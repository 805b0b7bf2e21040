package config

import (
	"strings"
	"testing"
)

func TestState_DefaultsFollowTheMemoryLimit(t *testing.T) {
	for name, c := range map[string]struct {
		limit                int64
		text, cache, columns string
	}{
		"no limit":                    {0, "", "32MiB", "512MiB"},
		"the chart":                   {2 << 30, "", "128MiB", "512MiB"},
		"the GOMEMLIMIT of the chart": {1843 << 20 / 9 * 10, "", "128MiB", "512MiB"},
		"twice as much":               {3686 << 20 / 9 * 10, "", "256MiB", "1GiB"},
		"a tiny container":            {64 << 20, "", "32MiB", "32MiB"},
		"a huge container":            {1 << 50, "", "256MiB", "16GiB"},
		"one explicit setting":        {4 << 30, "state: {columns: 2MiB}", "256MiB", "2MiB"},
		"the other one":               {4 << 30, "state: {cache: 1GiB}", "1GiB", "1GiB"},
	} {
		config, err := Parse("", []byte(c.text), Flags{MemoryLimit: c.limit}, func(string) string { return "" })
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if s := config.Settings(); s["state.cache"] != c.cache || s["state.columns"] != c.columns {
			t.Errorf("%s: cache %s and columns %s, want %s and %s", name, s["state.cache"], s["state.columns"], c.cache, c.columns)
		}
	}
}

func TestParse_SuggestsOnlyKeysOfTheSameBlock(t *testing.T) {
	for text, want := range map[string]string{
		"metrics: {addr: x}":   `unknown key "addr": expected bind`,
		"metrics: {bin: x}":    `unknown key "bin": did you mean "bind"?`,
		"state: {tick: 1s}":    `unknown key "tick": expected cache, columns`,
		"state: {tik: 1s}":     `unknown key "tik"` + "\n",
		"members: [{nmae: a}]": `unknown key "nmae": did you mean "name"?`,
	} {
		_, err := Parse("", []byte(text), Flags{}, func(string) string { return "" })
		if err == nil || !strings.Contains(err.Error()+"\n", want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
