package entity_test

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestSource_MatchesItsFixture(t *testing.T) {
	t.Parallel()
	s := entity.Source{
		Index: 300, At: 1_760_000_000_000, SourcePosition: entity.SourcePosition{Lines: 4096, Mark: "a1"}, Refused: 2,
		Latest: []entity.LineRefusal{{Line: 7, Code: "bad_request", Detail: "no"}},
	}
	have := fmt.Sprintf("source key ratings: %x\nsource: %x\n", entity.SourceKey(2, "ratings"), s.Encode())
	if want, err := os.ReadFile("testdata/records-sources.txt"); err != nil || have != string(want) {
		t.Errorf("the records are\n%swant\n%s%v", have, want, err)
	}
	if back, err := entity.DecodeSource(s.Encode()); err != nil || !reflect.DeepEqual(back, s) {
		t.Errorf("decoded as %+v, %v", back, err)
	}
	if _, err := entity.DecodeSource(s.Encode()[:len(s.Encode())-1]); err == nil {
		t.Error("a truncated record was decoded")
	}
}

func TestSource_KeepsOnlyItsLastRefusals(t *testing.T) {
	t.Parallel()
	var s entity.Source
	var refused []entity.LineRefusal
	for line := range uint64(1000) {
		refused = append(refused, entity.LineRefusal{Line: line + 1})
	}
	s.Advance(entity.SourcePosition{Lines: 1000}, refused)
	if s.Refused != 1000 || !reflect.DeepEqual(s.Latest, refused[1000-entity.MaxSourceRefusals:]) {
		t.Errorf("%d refused, the latest %d from line %d on", s.Refused, len(s.Latest), s.Latest[0].Line)
	}
	s.Advance(entity.SourcePosition{Lines: 999 + entity.SourceRefusalLines}, nil)
	if s.Refused != 1000 || !reflect.DeepEqual(s.Latest, refused[999:]) {
		t.Errorf("later: %d refused, the latest are %v", s.Refused, s.Latest)
	}
}
