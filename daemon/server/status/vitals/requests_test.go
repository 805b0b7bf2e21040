package vitals

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func isFilms(collection string) bool { return collection == "films" }

func send(r *Recorder, kind api.RequestKind, id string, tookMS float64) {
	r.Request(api.Request{RequestKind: kind, ID: id, At: time.Now(), TookMS: tookMS}, kind.Status != 0, isFilms)
}

func rowsOf(all api.Requests) map[api.RequestKind]api.RequestRow {
	rows := map[api.RequestKind]api.RequestRow{}
	for _, row := range all.Rows {
		rows[row.RequestKind] = row
	}
	return rows
}

func TestRequests_CoverTheLastFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(time.Now())
		failed := api.RequestKind{Route: "GET /feed", Collection: "films", Status: 503, Code: api.CodeNoLeader}
		send(r, failed, "slowest", 900)
		time.Sleep(100 * time.Second)
		send(r, failed, "quick", 1)
		all := r.Requests(api.VitalsSeconds)
		if row := rowsOf(all)[failed]; row.Count != 2 || row.Slowest.ID != "slowest" || len(row.Histogram) != 4 || !row.LastAt.Equal(time.Now()) || len(all.Latest) != 2 || all.Seconds != 100 {
			t.Errorf("after 100 s: %+v", all)
		}
		if all := r.Requests(60); rowsOf(all)[failed].Count != 1 || len(all.Latest) != 1 || all.Seconds != 60 {
			t.Errorf("the last minute: %+v", all)
		}
		time.Sleep(210 * time.Second) // The next request takes the place of the first period.
		send(r, failed, "third", 2)
		if row := rowsOf(r.Requests(api.VitalsSeconds))[failed]; row.Count != 2 || row.Slowest.ID != "third" {
			t.Errorf("after 310 s: %+v", row)
		}
		time.Sleep(time.Hour)
		if all := r.Requests(api.VitalsSeconds); len(all.Rows)+len(all.Latest) != 0 {
			t.Errorf("after an hour: %+v", all)
		}
	})
}

func TestRequests_UnknownCollectionsLeaveRoomForRealOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(time.Now())
		for i := range 5000 {
			send(r, api.RequestKind{Route: "GET /feed", Collection: fmt.Sprint("c", i), Status: 404, Code: api.CodeUnknownCollection}, "", 1)
		}
		films := api.RequestKind{Route: "GET /feed", Collection: "films"}
		send(r, films, "", 1)
		all := r.Requests(60)
		rows := rowsOf(all)
		other := api.RequestKind{Route: "GET /feed", Collection: api.Other, Status: 404, Code: api.CodeUnknownCollection}
		if len(rows) != fewRows+2 || rows[films].Count != 1 || rows[other].Count != 5000-fewRows || len(all.Latest) != mostLatest {
			t.Errorf("%d rows, %d single requests, films %+v, others %+v", len(rows), len(all.Latest), rows[films], rows[other])
		}
	})
}

func TestRequests_AFullTableCountsByCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(time.Now())
		for i := range 1000 {
			send(r, api.RequestKind{Route: "GET /feed", Key: fmt.Sprint("k", i), Status: 429, Code: api.CodeOverloaded}, "", 1)
		}
		rows := rowsOf(r.Requests(60))
		if other := rows[api.RequestKind{Route: api.Other, Status: 429, Code: api.CodeOverloaded}]; len(rows) != mostRows+1 || other.Count != 1000-mostRows {
			t.Errorf("%d rows, the overflow %+v", len(rows), other)
		}
	})
}

// The first slow request of a busy row must be logged.
func TestRequest_CountsOnlyNotableOnesForTheLog(t *testing.T) {
	r := NewRecorder(time.Now())
	for range 100 {
		send(r, api.RequestKind{Route: "GET /feed"}, "", 1)
	}
	if n := r.Request(api.Request{RequestKind: api.RequestKind{Route: "GET /feed"}, TookMS: 5000}, true, isFilms); n != 1 {
		t.Errorf("it is number %d", n)
	}
}

func TestFailing_PutsTheMembersFaultsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(time.Now())
		send(r, api.RequestKind{Route: "GET /feed"}, "", 1)
		send(r, api.RequestKind{Route: "POST /items", Status: 503}, "", 1)
		for i := range 20 {
			for range i + 2 {
				send(r, api.RequestKind{Route: "GET /feed", Key: fmt.Sprint("k", i), Status: 400}, "", 1)
			}
		}
		_, before := r.Failing()
		send(r, api.RequestKind{Route: "GET /search"}, "", 1)
		send(r, api.RequestKind{Route: "GET /cluster/status"}, "", 1)
		send(r, api.RequestKind{Route: "POST /cluster/join", Status: 503}, "", 1)
		if rows, succeeded := r.Failing(); succeeded != before+1 || len(rows) != mostFailing || rows[0].Status != 503 || rows[1].Key != "k19" || rows[1].Histogram != nil {
			t.Errorf("%+v", rows)
		}
	})
}
