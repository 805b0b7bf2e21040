package eventhub

import (
	"encoding/json"
	"slices"
	"strconv"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
)

// Page is a part of a state of the hub, an api.EventsPage.
type Page struct {
	epoch    Epoch
	revision uint64
	high     uint64
	bound    uint64
	rows     []*row
	next     string
	complete bool
	full     bool
	stale    *api.FleetStale
}

// pageOf returns a page with some rows of a state, after which changes begin.
func pageOf(at position, rows []*row) Page {
	p := Page{epoch: at.epoch, revision: at.hub.Revision, high: at.hub.High, bound: at.hub.Settled, rows: rows, next: cursor{at.epoch, at.hub.Revision, at.hub.Revision}.String(), full: at.full()}
	if p.bound == 0 { // the hub assigns the ids itself, in order
		p.bound = p.high + 1
	}
	return p
}

// Tag identifies the state of the hub, and whether it is stale: a client that polls must learn of that, too.
func (p Page) Tag() string {
	tag := p.epoch.String() + "-" + strconv.FormatUint(p.revision, 10)
	if p.stale != nil {
		tag += "-stale-" + p.stale.Cause
	}
	return `"` + tag + `"`
}

// CutOff returns an *api.Problem if the page is stale and another member may be current, and otherwise nil.
func (p Page) CutOff() error {
	if p.stale == nil || p.stale.Cause != api.StaleMember {
		return nil
	}
	return api.NewProblem(api.CodeNotReady, p.stale.Detail+"; ask another member")
}

// Next returns the cursor after the page.
func (p Page) Next() string { return p.next }

// Rows returns the number of rows.
func (p Page) Rows() int { return len(p.rows) }

// JSON returns the page as an api.EventsPage.
func (p Page) JSON() []byte { return p.AppendJSON(nil) }

// AppendJSON appends JSON to b.
func (p Page) AppendJSON(b []byte) []byte {
	b = slices.Grow(b, p.size()+512)
	b = append(append(b, `{"epoch":"`...), p.epoch.String()...)
	b = strconv.AppendUint(append(b, `","snapshot":"`...), p.revision, 10)
	b = strconv.AppendUint(append(b, `","high_watermark":`...), p.high, 10)
	b = strconv.AppendUint(append(b, `,"rewind_lower_bound":`...), p.bound, 10)
	b = p.appendRows(append(b, `,"events":[`...))
	b, _ = jsontext.AppendQuote(append(b, `],"next_cursor":`...), p.next) // names of clusters are valid UTF-8
	return p.appendEnd(strconv.AppendBool(append(b, `,"complete":`...), p.complete))
}

// Whole returns the page as an api.ClusterEvents.
func (p Page) Whole() []byte {
	b := make([]byte, 0, p.size()+128)
	b = append(append(b, `{"epoch":"`...), p.epoch.String()...)
	b = strconv.AppendUint(append(b, `","high_watermark":`...), p.high, 10)
	return p.appendEnd(append(p.appendRows(append(b, `,"events":[`...)), ']'))
}

func (p Page) appendEnd(b []byte) []byte {
	if p.full {
		b = append(b, `,"full":true`...)
	}
	if p.stale != nil {
		stale, _ := json.Marshal(p.stale) // texts and a time of the present cannot fail
		b = append(append(b, `,"stale":`...), stale...)
	}
	return append(b, "}\n"...)
}

func (p Page) size() (n int) {
	for _, r := range p.rows {
		n += len(r.json) + 1
	}
	return n
}

func (p Page) appendRows(b []byte) []byte {
	for i, r := range p.rows {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, r.json...)
	}
	return b
}

// MarshalJSON is JSON for a stream.
func (p Page) MarshalJSON() ([]byte, error) { return p.JSON(), nil }

// Position returns what the request for the next page names.
func (p Page) Position() (epoch, snapshot, cursor string) {
	return p.epoch.String(), strconv.FormatUint(p.revision, 10), p.next
}

// Complete reports whether this is the last page.
func (p Page) Complete() bool { return p.complete }
