package proxy

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// headerBytes is more than the request line and the headers of a client can have.
const headerBytes = 64 << 10

// smallestRecord is the size of the smallest record that the state can refuse, as a part of an array.
func smallestRecord() int {
	var b command.Builder
	b.Add(command.HardNeg{Collection: "c", User: "u", Item: "i"})
	one := len(b.Bytes())
	b.Add(command.HardNeg{Collection: "c", User: "u", Item: "i"})
	return len(b.Bytes()) - one
}

// Every message of the service Requests fits into what its receiver accepts.
func TestLimits_MessagesFit(t *testing.T) {
	t.Parallel()
	const (
		quoting     = 4   // a byte of an id, in a detail
		refusalText = 256 // a refusal without the ids in it
		explanation = 64 * 512
	)
	for _, tc := range []struct {
		name           string
		largest, limit int
	}{
		{"a forwarded request", max(api.MaxBodyBytes, api.MaxPublishBytes, api.MaxRecoverPlanBytes) + headerBytes, peer.MaxMessageBytes},
		{"a part of a streamed request", partBytes, peer.MaxMessageBytes},
		{"a part of a response", partBytes + headerBytes, peer.MaxMessageBytes},
		{"a whole feed or search", api.MaxFeedLimit * (api.MaxItemBytes + 6*api.MaxIDBytes + explanation), maxResponseBytes},
		{"gathered writes", gatherBytes + api.MaxRecords*writeOverhead, peer.MaxMessageBytes},
		{"the largest single write", 4 * api.MaxBodyBytes, peer.MaxMessageBytes}, // a float has 4 bytes, and at least 2 in JSON
		// A leader should not have to shorten results.
		{"the refusals of gathered writes", gatherBytes*quoting + gatherBytes/smallestRecord()*refusalText, peer.MaxMessageBytes},
	} {
		if tc.largest > tc.limit {
			t.Errorf("%s can have %d bytes, limit %d", tc.name, tc.largest, tc.limit)
		}
	}
}

// fitResults leaves results without refusals alone, so the most that a request can have must fit.
func TestLimits_ResultsWithoutRefusalsFit(t *testing.T) {
	t.Parallel()
	name := strings.Repeat("n", 63)
	written := Written{ID: ident.EntryID{Term: math.MaxUint64, Index: math.MaxUint64}, Version: math.MaxUint64, Pending: slices.Repeat([]string{name}, 14)}
	problem := api.NewProblem(api.CodeOutcomeUnknown, strings.Repeat("d", 600)).Exceeds(math.MaxUint32, math.MaxUint32, "bytes")
	for _, r := range []Result{{Written: written}, {Err: problem}} {
		if size := api.MaxRecords * (proto.Size(encodeResult(&r)) + resultOverhead); size > peer.MaxMessageBytes {
			t.Errorf("%d results like %+v have %d bytes, limit %d", api.MaxRecords, r, size, peer.MaxMessageBytes)
		}
	}
}

// refusing serves a leader that refuses all api.MaxRecords records of each write but the first write, with details of this size.
func refusing(t *testing.T, detailBytes int) (addr string) {
	t.Helper()
	refused := make([]command.Refusal, api.MaxRecords)
	for i := range refused {
		refused[i] = command.Refusal{Record: i, Code: command.CodeUnknownCollection, Detail: strings.Repeat("d", detailBytes)}
	}
	return serveWrites(t, func(_ context.Context, _ string, writes []Write) ([]Result, error) {
		results := make([]Result, len(writes))
		for i := range results {
			results[i].ID.Index = 7
			if i > 0 {
				results[i].Refused = refused
			}
		}
		return results, nil
	})
}

// Results beyond the default limit of gRPC arrive whole.
func TestClient_ReceivesLargeResults(t *testing.T) {
	t.Parallel()
	const detailBytes = 1000
	c := New(Options{Dialer: peer.NewDialer(peer.DialOptions{Name: func() string { return "a" }, Idle: time.Minute}), ConnectTimeout: time.Minute})
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	results, err := c.write(ctx, "cluster", refusing(t, detailBytes), make([]Write, 3), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results[1:] {
		if len(r.Refused) != api.MaxRecords || len(r.Refused[api.MaxRecords-1].Detail) != detailBytes {
			t.Errorf("%d refusals and the error %v, want %d with their details", len(r.Refused), r.Err, api.MaxRecords)
		}
	}
}

// Results are shortened to the limit that the caller names. Its sound write succeeds whatever becomes of the others.
func TestServer_ShortensResultsToTheCallersLimit(t *testing.T) {
	t.Parallel()
	for writes, allListed := range map[int]bool{3: true, 50: false} {
		t.Run(fmt.Sprint(writes, " writes"), func(t *testing.T) {
			t.Parallel()
			conn, err := grpc.NewClient("passthrough:///"+refusing(t, 1000), grpc.WithTransportCredentials(insecure.NewCredentials()))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			call, err := proxypb.NewRequestsClient(conn).Write(t.Context(), &proxypb.Writes{TimeoutMs: 60_000, MaxResultsBytes: 4 << 20, Writes: slices.Repeat([]*proxypb.Write{{}}, writes)})
			if err != nil {
				t.Fatal(err)
			}
			out, err := call.Recv()
			if err != nil {
				t.Fatal(err)
			}
			if sound := decodeResult(out.GetResults()[0]); sound.Err != nil || sound.ID.Index != 7 {
				t.Errorf("the sound write has the result %+v", sound)
			}
			listed := 0
			for _, r := range out.GetResults()[1:] {
				switch r := decodeResult(r); {
				case len(r.Refused) == api.MaxRecords && r.Refused[0].Detail != "" && r.Refused[9].Record == 9 && r.Refused[9].Code == command.CodeUnknownCollection:
					listed++
				case r.Err == nil || api.ProblemOf(r.Err).Code != api.CodeOutcomeUnknown:
					t.Errorf("a write has %d refusals and the error %v", len(r.Refused), r.Err)
				}
			}
			if listed == 0 || (listed == writes-1) != allListed {
				t.Errorf("%d of %d writes list their refusals, want all: %t", listed, writes-1, allListed)
			}
		})
	}
}
