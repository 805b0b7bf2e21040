package client

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/tidaldb/tidal/daemon/api"
)

// pathIngest is the bulk API. Its request and its response are NDJSON.
const pathIngest = "/ingest"

// acceptLines is the Accept header of a request whose body is NDJSON.
const acceptLines = "application/json, " + api.NDJSONType + ", " + api.ProblemType

var errAcksEnded = errors.New("the acknowledgement stream ended early")

// sumAcks combines the acknowledgements in a response to POST /ingest, even on error. The error is a *ProblemError if the member at
// endpoint ended the stream early, or errAcksEnded if the response is incomplete.
func sumAcks(body []byte, endpoint string) (sum api.Ack, _ error) {
	for text := range bytes.Lines(body) {
		var line struct { // an acknowledgement, or the end
			Acked, Index uint64
			Refused      json.RawMessage
			Done         bool
			Problem      *api.Problem
		}
		if json.Unmarshal(text, &line) != nil {
			break
		}
		if line.Done {
			return sum, nil
		}
		if line.Problem != nil {
			return sum, &ProblemError{Endpoint: endpoint, Problem: line.Problem}
		}

		var refused []api.LineRefusal
		if line.Refused != nil && json.Unmarshal(line.Refused, &refused) != nil {
			break
		}
		sum = api.Ack{Acked: line.Acked, Index: line.Index, Refused: append(sum.Refused, refused...)}
	}
	return sum, errAcksEnded
}
