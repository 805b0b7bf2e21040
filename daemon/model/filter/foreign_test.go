package filter_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func TestParse_NullSuggestsTheAttributeOfTheCondition(t *testing.T) {
	for text, want := range map[string]string{
		`director:null`:             `write -director:* for items without a value`,
		`year:1994,brand.name:null`: `write -brand.name:* for items without a value`,
		`director:Lee|null`:         `write -director:* for items without a value`,
		`"made, by":null`:           `write -"made, by":* for items without a value`,
		`-director:null`:            `write director:* for items with a value`,
	} {
		_, err := filter.Parse(text)
		if e, ok := errors.AsType[*filter.Error](err); !ok || !strings.HasPrefix(e.Suggestion, want) {
			t.Errorf("%s: %v, want the suggestion %q", text, err, want)
		}
	}
}
