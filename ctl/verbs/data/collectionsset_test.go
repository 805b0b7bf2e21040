package data

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/entity"
)

func TestCollectionSettings_AreThoseOfMembers(t *testing.T) {
	t.Parallel()
	var types []string
	for _, a := range entity.AttributeTypes() {
		types = append(types, a.String())
	}
	initial := entity.DefaultCollection()
	got := fmt.Sprint(leastHalfLife, mostHalfLife, initialHalfLife, attributeTypes)
	if want := fmt.Sprint(entity.MinHalfLife, entity.MaxHalfLife, initial.HalfLife, types); got != want {
		t.Errorf("tidalctl assumes %s, and members %s", got, want)
	}
}
