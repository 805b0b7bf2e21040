package httpd_test

import (
	"net/http"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// A member that restarts on an empty disk answers at its old address, but no longer belongs to the cluster. Clients
// do not retry wrong_cluster, so requests that are forwarded to it must fail as if it were down.
func TestForwarding_TreatsAStrangerAsUnreachable(t *testing.T) {
	t.Parallel()
	follower := start(t, options{}, "a", "b")[1]
	stranger := start(t, options{}, "x")[0]
	follower.member.Genesis.Members[0].GRPCAddr = stranger.member.Genesis.Members[0].GRPCAddr

	for _, tc := range []struct {
		name, method, path, body string
		want                     api.Code
	}{
		{"write", http.MethodPost, "/signals", view, api.CodeLeaderUnreached},
		{"stream", http.MethodPost, "/ingest", `{"kind":"item","id":"i"}`, api.CodeLeaderUnreached},
		{"operation", http.MethodPost, "/cluster/verify", `{}`, api.CodeLeaderUnreached},
		{"read", http.MethodGet, "/items/i?region=a", "", api.CodeMemberUnreached},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			wantProblem(t, follower.do(tc.method, tc.path, tc.body), tc.want)
		})
	}
}
