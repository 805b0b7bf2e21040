package words

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Attributes returns the attributes of an item as text: strings without their quotes, and other values as they were written.
func Attributes(raw json.RawMessage) map[string]string {
	var values map[string]json.RawMessage
	_ = json.Unmarshal(raw, &values) // Anything but an object has no attributes.
	attrs := make(map[string]string, len(values))
	for name, value := range values {
		var text string
		var texts []string
		switch {
		case string(value) == "null":
		case value[0] == '"' && json.Unmarshal(value, &text) == nil:
			attrs[name] = text
		case value[0] == '[' && json.Unmarshal(value, &texts) == nil:
			attrs[name] = strings.Join(texts, ", ")
		default:
			attrs[name] = string(value)
		}
	}
	return attrs
}

// Title returns the title in an item's raw attributes, or "" if there is none.
func Title(raw json.RawMessage) string {
	attrs := Attributes(raw)
	return attrs[TitleAttribute(attrs)]
}

// TitleAttribute returns the name of the attribute that holds an item's title. It tries "title", then "name",
// then product variants such as "product_name". Matching is case-insensitive but prefers lower case. If none
// has a value, it returns "title".
func TitleAttribute(attrs map[string]string) string {
	names := slices.Sorted(maps.Keys(attrs))
	for _, wanted := range []string{"title", "name", "product_title", "product_name", "product name", "productName"} {
		for _, name := range slices.Backward(names) {
			if strings.EqualFold(name, wanted) && attrs[name] != "" {
				return name
			}
		}
	}
	return "title"
}

// Shorten truncates text to at most n characters, ending it with "..." if it was cut. n must be at least 3.
func Shorten(text string, n int) string {
	if runes := []rune(text); len(runes) > n {
		return string(runes[:n-3]) + "..."
	}
	return text
}

// Score formats score with enough digits for comparison, even if its signals have almost decayed: 1,200,
// 1.25, 0.250, 0.0012.
func Score(score float64) string {
	switch {
	case score >= 100:
		return Count(uint64(score + 0.5))
	case score >= 1 || score == 0:
		return fmt.Sprintf("%.2f", score)
	case math.Abs(score) >= 0.01:
		return fmt.Sprintf("%.3f", score)
	}
	return fmt.Sprintf("%.2g", score)
}
