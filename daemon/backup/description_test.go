package backup

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
)

func TestDescription_NoDamageChangesTheBackupUnnoticed(t *testing.T) {
	t.Parallel()
	want := Backup{Snapshot: snapshotOf(7, files{"1.sst": "one"}, "1.sst"), TakenAt: day, NewBytes: 3}
	want.Index = 1<<60 + 1 // more digits than a float has
	text, err := encodeDescription(want)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(text) {
		damaged := bytes.Clone(text)
		damaged[bit/8] ^= 1 << (bit % 8)
		if got, err := decodeDescription(damaged); err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("accepted:\n%s", damaged)
		}
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		t.Fatal(err)
	}
	old, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	for _, sound := range [][]byte{text, compact.Bytes(), old} {
		if got, err := decodeDescription(sound); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", sound, got, err)
		}
	}
}
