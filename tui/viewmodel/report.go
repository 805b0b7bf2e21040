package viewmodel

import (
	"encoding/json"
	"time"
)

// Query describes the data that a tab needs in addition to the status. A tab is polled again as soon as its
// query changes.
type Query struct {
	Tab string `json:"tab"` // its title in lower case

	// Detail is false in the slow poll of a hidden tab, which only needs to find out whether the tab has a problem.
	Detail bool `json:"detail,omitempty"`

	// The tab defines the meaning of these: for example "search", a collection, and the typed words.
	Kind string `json:"kind,omitempty"`
	Name string `json:"name,omitempty"`
	Text string `json:"text,omitempty"`
}

// Report is the result of polling a tab. A recording stores it with the next sample.
type Report struct {
	Query Query     `json:"query"`
	At    time.Time `json:"at"`              // local time at which the poll finished
	Data  any       `json:"data,omitempty"`  // must survive encoding as JSON; read it with DataOf
	Error string    `json:"error,omitempty"` // why there is no Data
}

// recorded holds a recorded report's data. It is decoded on first use, when its type is known.
type recorded struct {
	json.RawMessage
	value any
}

// UnmarshalJSON decodes a recorded report.
func (r *Report) UnmarshalJSON(b []byte) error {
	type plain Report
	var in struct {
		plain
		Data json.RawMessage `json:"data"`
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	*r = Report(in.plain)
	if len(in.Data) > 0 {
		r.Data = &recorded{RawMessage: in.Data}
	}
	return nil
}

// DataOf returns the data of a report, live or recorded, and false if it has none of type T. It is not safe for
// concurrent use with the same report.
func DataOf[T any](r Report) (T, bool) {
	data := r.Data
	if rec, ok := data.(*recorded); ok {
		if _, decoded := rec.value.(T); !decoded {
			var value T
			if json.Unmarshal(rec.RawMessage, &value) != nil {
				return value, false
			}
			rec.value = value
		}
		data = rec.value
	}
	value, ok := data.(T)
	return value, ok
}
