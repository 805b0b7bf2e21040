package status_test

import (
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv"
)

func newParts(t *testing.T, m *opstest.Member, ask ops.Remote) opstest.Parts {
	t.Helper()
	return m.Parts(t, opstest.Options{Remote: ask})
}

func TestStatus_Leader(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b"), "a")
	o := newParts(t, m, opstest.Statuses{})
	for _, tc := range []struct {
		leader ident.MemberID
		want   proxy.Leader
	}{
		{1, proxy.Leader{ID: 1, Term: 5, Self: true}},
		{2, proxy.Leader{ID: 2, Term: 5, Name: "b", Addr: "b:9600"}},
		{0, proxy.Leader{Term: 5}},
		{9, proxy.Leader{ID: 9, Term: 5}},
	} {
		m.Lead(5, tc.leader)
		if got, err := o.Self.Leader(); err != nil || got != tc.want {
			t.Errorf("Leader with %d = %+v, %v, want %+v", tc.leader, got, err, tc.want)
		}
	}
	m.Quarantine(lifecycle.Quarantine{Cause: "log_write"})
	if _, err := o.Self.Leader(); err == nil {
		t.Error("Leader of a quarantined member: want its error")
	}
	if p := o.Self.Position(); p != (status.Position{Member: "a"}) {
		t.Errorf("Position of a quarantined member = %+v, want the name alone", p)
	}
}

// Five members that never answer cost one timeout, not five, and none is missing (rqlite#1435).
func TestStatus_IsBounded(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b", "c", "d", "e", "f"), "a")
	o := newParts(t, m, opstest.Statuses{})
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s := o.Cluster.Status(t.Context())
		if took := time.Since(start); took != 500*time.Millisecond {
			t.Errorf("Status took %s, want 500ms", took)
		}
		if len(s.Regions) != 6 || s.Quorum != (api.Quorum{Voters: 6, Up: 1, Needed: 4}) || s.Health.Level != api.HealthCritical {
			t.Errorf("Status = %+v, want six rows, one voter of six, critical", s)
		}
		for _, r := range s.Regions[1:] {
			if r.Reachable || r.Error == nil || r.Error.Code != "timeout" {
				t.Errorf("row %s = %+v, want unreachable by timeout", r.Name, r)
			}
		}
	})
}

func TestStatus_NamesWhyARowIsMissing(t *testing.T) {
	t.Parallel()
	g := opstest.Genesis("a", "b", "c", "d", "e", "f", "g")
	follower := opstest.New(t, g, "b")
	follower.Lead(2, 1)
	b := newParts(t, follower, opstest.Statuses{})
	o := newParts(t, opstest.New(t, g, "a"), opstest.Statuses{
		"b:9600": func() (api.LocalStatus, error) { return b.Self.Local(), nil },
		"c:9600": func() (api.LocalStatus, error) { return api.LocalStatus{Name: "z"}, nil },
		"d:9600": func() (api.LocalStatus, error) { return api.LocalStatus{Name: "d", ClusterID: "ff"}, nil },
		"e:9600": func() (api.LocalStatus, error) {
			return api.LocalStatus{}, fmt.Errorf("ask: %w", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
		},
		"f:9600": func() (api.LocalStatus, error) {
			return api.LocalStatus{}, &net.OpError{Op: "dial", Err: &net.DNSError{Name: "f", IsNotFound: true}}
		},
		"g:9600": func() (api.LocalStatus, error) { return api.LocalStatus{}, errors.New("HTTP 500") },
	})
	var got []string
	s := o.Cluster.Status(t.Context())
	for _, r := range s.Regions {
		code := "ok"
		if r.Error != nil {
			code = r.Error.Code
		}
		got = append(got, r.Name+" "+code)
	}
	if want := "a ok, b ok, c wrong_member, d wrong_member, e refused, f unresolved, g error"; strings.Join(got, ", ") != want {
		t.Errorf("rows = %s, want %s", strings.Join(got, ", "), want)
	}
	if s.Leader == nil || *s.Leader != "a" || s.ClusterID != g.ClusterID().String() {
		t.Errorf("leader %v, cluster %s, want a, %s", s.Leader, s.ClusterID, g.ClusterID())
	}
}

func TestStatus_BeforeBirth(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b", "c"), "b")
	m.Uninitialized(membership.Waiting{Name: "a", Reason: "refused"})
	o := newParts(t, m, opstest.Statuses{})
	l := o.Self.Local()
	if l.ID != "" || l.ClusterID != "" || l.Phase != api.PhaseWaiting || !reflect.DeepEqual(l.WaitingFor, []string{"a"}) || l.Ready || l.Roster != nil {
		t.Errorf("LocalStatus = %+v, want a fresh member that waits for a", l)
	}
	ms := o.Self.Members()
	if len(ms.Members) != 3 || ms.Members[1].Name != "b" || ms.Members[1].ID != "" || ms.Version != 0 || ms.NextID != "" {
		t.Errorf("Members = %+v, want the declared three, without ids", ms)
	}
	if s := o.Cluster.Status(t.Context()); len(s.Regions) != 3 || !s.Regions[1].Reachable || s.RelayLogLen != nil {
		t.Errorf("Status = %+v, want three rows, b reachable", s)
	}
	if r := o.Self.Ready(); r.Ready || len(r.Checks) != 1 || r.Checks[0].OK {
		t.Errorf("Ready = %+v, want not ready", r)
	}
	if _, err := o.Data.Write(t.Context(), proxy.Write{Data: command.EncodeWrite(command.Write{Records: []command.Record{command.Item{ID: "i", Attrs: []byte(`{}`)}}})}); !errors.Is(err, member.ErrNotInitialized) {
		t.Errorf("Write = %v, want ErrNotInitialized", err)
	}
}

// A member that still waits names the leader of the members that are initialized already.
func TestStatus_OfAClusterThatIsInitializedElsewhere(t *testing.T) {
	t.Parallel()
	g := opstest.Genesis("a", "b")
	other := opstest.New(t, g, "b")
	other.Lead(2, 2)
	b := newParts(t, other, opstest.Statuses{})
	m := opstest.New(t, g, "a")
	m.Uninitialized(membership.Waiting{Name: "b", Reason: "refused"})
	s := newParts(t, m, opstest.Statuses{"b:9600": func() (api.LocalStatus, error) { return b.Self.Local(), nil }}).Cluster.Status(t.Context())
	if s.Leader == nil || *s.Leader != "b" || !s.Regions[1].IsLeader || s.Regions[1].ID != "2" || s.RelayLogAgeMS != nil {
		t.Errorf("Status = %+v, want b to lead", s)
	}
}

func TestStatus_MembersAndReady(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b"), "b")
	m.Lead(4, 1)
	later := opstest.Start
	o := m.Parts(t, opstest.Options{Remote: opstest.Statuses{}, Now: func() time.Time { return later }})
	ms := o.Self.Members()
	if ms.Version != 1 || ms.NextID != "3" || ms.Leader == nil || *ms.Leader != "a" || ms.Term != 4 || ms.Members[1].Incarnation != ident.Incarnation([16]byte{2}).String() {
		t.Errorf("Members = %+v", ms)
	}
	if r := o.Self.Ready(); !r.Ready || len(r.Warnings) != 0 {
		t.Errorf("Ready = %+v, want ready without warnings", r)
	}
	later = later.Add(6 * time.Second)
	if r := o.Self.Ready(); !r.Ready || len(r.Warnings) != 1 || r.Warnings[0].Name != "leader_contact" {
		t.Errorf("Ready 6s after the last contact with the leader = %+v, want ready with a warning", r)
	}
}
