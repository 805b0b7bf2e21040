package filter_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
)

func TestParse_LimitsTheLengthOfAnAttribute(t *testing.T) {
	longest := strings.Repeat("w", 1024)
	for _, form := range []string{"NAME:1..", `-"NAME":*`, "a:b,NAME>3"} {
		if _, err := filter.Parse(strings.Replace(form, "NAME", longest, 1)); err != nil {
			t.Errorf("Parse(%s) with a name at the limit: %v", form, err)
		}
		_, err := filter.Parse(strings.Replace(form, "NAME", longest+"w", 1))
		if e, ok := errors.AsType[*filter.Error](err); !ok || e.Detail != "the attribute has 1025 bytes, limit 1024" {
			t.Errorf("Parse(%s) with a name above the limit = %v, want an error with the length and the limit", form, err)
		}
	}
}
