package transfer

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestCursor_TheLongestFitsAMark(t *testing.T) {
	id := strings.Repeat(" ", api.MaxIDBytes)
	want := cursor{
		log: "7f3a91c2-18446744073709551614-4294967295", stage: stageRows, collection: id,
		row: hex.EncodeToString(entity.AppendHardNegKey(nil, 1, id, id)),
	}
	if got, err := parseCursor(want.String()); err != nil || got != want || len(want.String()) > api.MaxMarkBytes {
		t.Errorf("%d bytes become %+v, %v", len(want.String()), got, err)
	}
	for _, text := range []string{"17", "7f3a91c2-9 later  films", "nine rows 01 films"} {
		if _, err := parseCursor(text); err == nil {
			t.Errorf("%q is taken for a cursor", text)
		}
	}
}

func TestUserHash_IsThatOfTheCluster(t *testing.T) {
	salt := entity.MakeSalt([]byte("random"))
	want := salt.User("ada")
	if got, err := userHash(hex.EncodeToString(salt[:]), "ada"); err != nil || got != hex.EncodeToString(want[:]) {
		t.Errorf("got %s, %v, want %x", got, err, want)
	}
}
