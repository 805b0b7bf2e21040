package present

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func TestElementsAt_CountsTheElementsWithoutAValue(t *testing.T) {
	for _, tt := range []struct{ attrs, path, want string }{
		{`{"a":"x"}`, "a", `0:"x"`},
		{`{"a":"x"}`, "b", ``},
		{`{"a":"x"}`, "a.b", ``},
		{`{"a":["x",null,{"b":1},2,"y"]}`, "a", `0:"x" 3:2 4:"y"`},
		{`{"a":[{"b":"x"},{"c":1},{"b":null},null,"text",{"b":{}},{"b":"y"}]}`, "a.b", `0:"x" 6:"y"`},
		{`{"a":[{"b":{}},{"b":7},{},{"b":{"c":"x"}}]}`, "a.b.c", `3:"x"`},
		{`{"a":{"b":[{},{"c":"x"}]}}`, "a.b.c", `1:"x"`},
		{`{"a":[{"b":["x","y"]},{},{"b":[]},{"b":["z"]}]}`, "a.b", `0:"x" 1:"y" 3:"z"`},
		{`{"a":[{},{"b":"x"}],"a.b":["y"]}`, "a.b", `0:"y"`},
		{`{"a":[{"b":{},"b.c":"x"},{"b":{"c":"y"}}]}`, "a.b.c", `0:"x" 1:"y"`},
		{`{"a":[{"":"x"}]}`, "a.", `0:"x"`},
	} {
		var described, values, filtered []string
		for element, value := range elementsAt([]byte(tt.attrs), tt.path) {
			described = append(described, fmt.Sprintf("%d:%s", element, value))
			values = append(values, string(value))
		}
		if got := strings.Join(described, " "); got != tt.want {
			t.Errorf("%s in %s: got %s, want %s", tt.path, tt.attrs, got, tt.want)
		}

		for value := range filter.Values([]byte(tt.attrs), tt.path) {
			filtered = append(filtered, string(value))
		}
		if !slices.Equal(values, filtered) {
			t.Errorf("%s in %s has the values %v, but a filter finds %v", tt.path, tt.attrs, values, filtered)
		}
	}
}
