package faults

import "testing"

func TestOwner_Owns(t *testing.T) {
	const unique = "0123abcd4567"
	drill, script, other := Owner{Tag: "d000001"}, Owner{Tag: "d000002", Scripted: true}, Owner{Tag: "d000003"}

	for _, c := range []struct {
		owner, creator Owner
		want           bool
	}{
		{drill, drill, true}, {drill, other, false}, {drill, Owner{}, false},
		{script, script, true}, {script, other, false}, {script, Owner{}, true},
		{Owner{}, other, true}, {Owner{}, Owner{}, true},
	} {
		id := c.creator.PartitionID(unique)
		if got := ParseOwner(c.owner.String()).Owns(id); got != c.want {
			t.Errorf("%q owns %s: %t", c.owner, id, got)
		}
	}
}

func TestParseOwner_IgnoresAForeignValue(t *testing.T) {
	if got := ParseOwner("nightly run"); got != (Owner{}) {
		t.Errorf("got %+v", got)
	}
}
