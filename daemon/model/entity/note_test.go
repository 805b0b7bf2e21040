package entity_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestNote_MatchesItsFixture(t *testing.T) {
	t.Parallel()
	s := entity.Source{Latest: []entity.LineRefusal{{Line: 7, Detail: "no"}, {Line: 8}, {Line: 9, Detail: "never"}}}
	key := entity.SourceKey(2, "ratings")
	note := s.Details().Extract()
	have := fmt.Sprintf("note key ratings: %x\nnote: %x\n", entity.NoteKey(key), note)
	if want, err := os.ReadFile("testdata/records-notes.txt"); err != nil || have != string(want) {
		t.Errorf("the records are\n%swant\n%s%v", have, want, err)
	}
	if _, primary := entity.SumOf(entity.NoteKey(key)); primary {
		t.Error("a note is part of the digest")
	}

	restore := func(note []byte) (string, error) {
		err := s.Details().Restore(key, func([]byte) ([]byte, bool, error) { return note, note != nil, nil })
		return fmt.Sprint(s.Latest), err
	}
	if got, err := restore(nil); err != nil || got != "[{7  } {8  } {9  }]" {
		t.Errorf("without its note the source has %s, %v", got, err)
	}
	if got, err := restore(note); err != nil || got != "[{7  no} {8  } {9  never}]" {
		t.Errorf("with its note the source has %s, %v", got, err)
	}
	for _, damaged := range [][]byte{note[:len(note)-1], append(note, 0)} {
		_, err := restore(damaged)
		if _, ok := errors.AsType[*entity.FormatError](err); !ok {
			t.Errorf("the note %x gives %v, want a format error", damaged, err)
		}
	}
}
