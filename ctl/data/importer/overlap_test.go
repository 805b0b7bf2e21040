package importer

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPeriods_CoverEveryFileAndFitIntoANote(t *testing.T) {
	var periods, all []Period
	for n := range int64(200) {
		from := now.UnixMilli() + (n*37%200)*day.Milliseconds()
		p := Period{File: fmt.Sprintf("%08x", n), From: from, To: from + 1000}
		periods, all = p.addTo(periods), append(all, p)
		if !slices.Contains(periods, p) {
			t.Fatalf("the latest period %v is not among %v", p, periods)
		}
	}
	for _, p := range all {
		if !slices.ContainsFunc(periods, func(kept Period) bool { return kept.From <= p.From && p.To <= kept.To }) {
			t.Errorf("no period covers %v", p)
		}
	}
	if note, err := json.Marshal(periods); err != nil || len(note) > api.MaxMarkBytes {
		t.Errorf("the note has %d bytes, %v", len(note), err)
	}
}
