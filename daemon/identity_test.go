package daemon

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

// site is a member that a test stops and starts.
type site struct {
	*config.Config
	t    *testing.T
	halt func() // nil: it is stopped
}

func newSite(t *testing.T, c *config.Config) *site {
	s := &site{Config: c, t: t}
	t.Cleanup(s.stop)
	return s
}

func (s *site) start()                 { s.halt = run(s.t, s.Config) }
func (s *site) url() string            { return "http://" + s.HTTPBind }
func (s *site) local() api.LocalStatus { return statusOf(s.t, s.Config) }

func (s *site) stop() {
	if s.halt != nil {
		s.halt()
		s.halt = nil
	}
}

func (s *site) loseDisk() {
	s.stop()
	s.DataDir = filepath.Join(s.t.TempDir(), "data")
}

// says waits until /readyz has all texts.
func (s *site) says(texts ...string) {
	s.t.Helper()
	soon(s.t, fmt.Sprintf("%s to say %q", s.Name, texts), func() bool {
		_, b := request(s.t, "GET", s.url()+"/readyz", "")
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(b, text) })
	})
}

// startVoters starts a cluster whose topology file declares names.
func startVoters(t *testing.T, names ...string) []*site {
	t.Helper()
	text := "election: {tick: 20ms}\nmembership: {replace_grace: 1s}\nmembers:\n"
	for _, name := range names {
		text += fmt.Sprintf("  - {name: %s, grpc_addr: %q, http_addr: %q}\n", name, ports.Addr(t), ports.Addr(t))
	}
	var all []*site
	for _, name := range names {
		c, err := config.Parse("tidal.yaml", []byte(text), config.Flags{Name: name, Metrics: ports.Addr(t), DataDir: filepath.Join(t.TempDir(), "data")}, func(string) string { return "" })
		if err != nil {
			t.Fatal(err)
		}
		s := newSite(t, c)
		s.start()
		all = append(all, s)
	}
	for _, s := range all {
		soon(t, "a vote of "+s.Name, votes(t, s.Config))
	}
	return all
}

// join adds a member that no file declares.
func (s *site) join(name string, nonVoter bool) *site {
	s.t.Helper()
	joined := newSite(s.t, joiner(s.t, filepath.Join(s.t.TempDir(), "data"), name, config.Flags{Seeds: []string{s.url()}, NonVoter: nonVoter}))
	joined.start()
	soon(s.t, name+" to be ready", func() bool { return joined.local().Ready })
	if !nonVoter {
		soon(s.t, "a vote of "+name, votes(s.t, joined.Config))
	}
	return joined
}

// The only declared member gets its data back from the members that joined it, although it has no seed.
func TestIdentity_ACalledMemberJoinsInsteadOfCreating(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a := startVoters(t, "a")[0]
	cluster := a.local().ClusterID
	a.join("b", false)
	a.join("c", false)
	a.loseDisk()
	a.start()
	soon(t, "a vote of a", votes(t, a.Config))
	if got := a.local().ClusterID; got != cluster {
		t.Errorf("a is in cluster %s, want %s", got, cluster)
	}
}

// One call to one member is enough, also after the caller has stopped and the members were restarted.
func TestIdentity_OneCallKeepsAllFromCreating(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b")
	a, b := voters[0], voters[1]
	cluster, reader := a.local().ClusterID, a.join("reader", true)
	a.loseDisk()
	b.loseDisk()
	b.start()
	soon(t, "the call", func() bool { return b.local().Identity.Awaited == cluster })
	reader.stop()
	b.stop()
	b.start()
	a.start()
	b.says("cluster "+cluster+" exists", "--restore", b.DataDir)
	a.says("waits for b: it has no data, and waits for a cluster that already exists")
	// A member without a cluster has no roster, but knows the others from its topology file.
	if status, why := request(t, "GET", a.url()+"/cluster/why/b", ""); status != 200 || !strings.Contains(why, `"waits: cluster `+cluster+" exists") {
		t.Errorf("a says about b: %d %s", status, why)
	}

	b.loseDisk() // The operator starts over, as the message says.
	b.start()
	soon(t, "a new cluster", votes(t, a.Config))
	if a.local().ClusterID == cluster {
		t.Error("the new cluster has the id of the former one")
	}
}

func TestIdentity_ClusterIDAllowsNoOtherCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a, other := startVoters(t, "a")[0], startVoters(t, "other")[0]
	cluster := a.local().ClusterID
	id, err := ident.ParseClusterID(cluster)
	if err != nil {
		t.Fatal(err)
	}
	a.stop()
	a.ClusterID = id
	a.start()
	if got := *a.local().Identity; got.Configured != cluster || !got.Declared || got.Awaited != "" {
		t.Errorf("with its data, the identity is %+v", got)
	}

	a.loseDisk()
	a.start()
	a.says("cluster "+cluster+" exists", "unset cluster_id")
	a.stop()
	a.Join.Seeds = []string{other.url()}
	a.start()
	a.says("it does not belong to cluster " + cluster)
	if members := other.local().Roster.Members; len(members) != 1 {
		t.Errorf("the other cluster has the members %+v", members)
	}

	other.stop()
	other.ClusterID = id
	_, err = New(Options{Config: other.Config})
	if _, ok := errors.AsType[*datadir.WrongClusterError](err); !ok || Check(other.Config) == nil {
		t.Errorf("a directory of another cluster: New = %v, Check = %v", err, Check(other.Config))
	}
}

// A cluster that was created while no member of the first one could call is reported by both.
func TestIdentity_TwoClustersReportEachOther(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a := startVoters(t, "a")[0]
	first, reader := a.local().ClusterID, a.join("reader", true)
	reader.stop()
	a.loseDisk()
	a.start()
	second := a.local().ClusterID
	reader.start()
	reports(a, api.OtherCluster{ClusterID: first, Member: "reader", HTTPAddr: reader.HTTPBind, Original: true})
	reports(reader, api.OtherCluster{ClusterID: second, Member: "a", HTTPAddr: a.HTTPBind})
	if _, b := request(t, "GET", "http://"+a.MetricsBind+"/metrics", ""); !strings.Contains(b, "tidal_peer_other_cluster_members 1") {
		t.Error("the metric is not 1")
	}
}

// If each cluster calls the other by name, the one with the older data is the original.
func TestIdentity_TheOlderClusterIsTheOriginal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b")
	a, b := voters[0], voters[1]
	first, disk := a.local().ClusterID, b.DataDir
	a.loseDisk()
	b.loseDisk()
	a.start()
	b.start()
	soon(t, "a second cluster", votes(t, a.Config))
	second := a.local().ClusterID
	b.stop()
	b.DataDir = disk
	b.start()
	reports(a, api.OtherCluster{ClusterID: first, Member: "b", HTTPAddr: b.HTTPBind, Original: true})
	soon(t, "b to refuse a", func() bool {
		_, metrics := request(t, "GET", "http://"+b.MetricsBind+"/metrics", "")
		return strings.Contains(metrics, `reason="wrong_cluster",side="given"`)
	})
	reports(b, api.OtherCluster{ClusterID: second, Member: "a", HTTPAddr: a.HTTPBind})
}

// reports waits until want is the only member of another cluster that s reports.
func reports(s *site, want api.OtherCluster) {
	s.t.Helper()
	soon(s.t, fmt.Sprintf("%s to report %+v", s.Name, want), func() bool { return slices.Equal(s.local().Identity.Others, []api.OtherCluster{want}) })
}

// copyDisk copies the data directory of a stopped member.
func (s *site) copyDisk() string {
	s.t.Helper()
	to := filepath.Join(s.t.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(s.DataDir)); err != nil {
		s.t.Fatal(err)
	}
	return to
}

func TestAdopt_OpensAMovedDirectoryButNotAnOldCopy(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b")
	b := voters[1]
	if err := Adopt(vfs.Default, b.DataDir); err == nil {
		t.Error("a directory that is in use was adopted")
	}
	if err := Adopt(vfs.Default, t.TempDir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Adopt of an empty directory = %v", err)
	}
	b.stop()
	old, moved, partial := b.copyDisk(), b.copyDisk(), b.copyDisk()
	if err := os.RemoveAll(filepath.Join(partial, "groups")); err != nil {
		t.Fatal(err)
	}
	if err := Adopt(vfs.Default, partial); datadir.Code(err) != "lost_group" {
		t.Errorf("Adopt of an incomplete copy = %v", err)
	}

	b.DataDir = moved
	_, err := New(Options{Config: b.Config})
	if _, ok := errors.AsType[*datadir.CopiedError](err); !ok || !strings.Contains(err.Error(), "tidald adopt --data-dir "+moved) {
		t.Fatalf("New = %v, want a refusal that names the command", err)
	}
	if err := errors.Join(Adopt(vfs.Default, moved), Adopt(vfs.Default, moved), Adopt(vfs.Default, old)); err != nil {
		t.Fatal(err)
	}
	for range 2 { // The second start leaves the old copy a boot epoch behind.
		b.start()
		soon(t, "a write", func() bool {
			st, _ := request(t, "POST", b.url()+"/items", `{"id":"a"}`)
			return st < 300
		})
		b.stop()
	}
	b.DataDir = old
	b.start()
	b.says("quarantined (amnesia)")
}

func TestAdopt_DoesNotAllowTwoProcesses(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	original := startVoters(t, "a")[0].join("b", true)
	original.stop()
	twin := newSite(t, joiner(t, original.copyDisk(), "b", config.Flags{AwaitJoin: true}))
	if err := Adopt(vfs.Default, twin.DataDir); err != nil {
		t.Fatal(err)
	}
	original.start()
	soon(t, "b to be ready", func() bool { return original.local().Ready })
	twin.start()
	twin.says("quarantined (duplicate_identity)")
}

// send opens a connection, sends a request on it, and returns the response and the rest of the connection.
func send(s *site, text string) (*http.Response, io.Reader) {
	s.t.Helper()
	conn, err := net.Dial("tcp", s.HTTPBind)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	_, err = io.WriteString(conn, strings.Replace(text, "\r\n", " HTTP/1.1\r\nHost: "+s.HTTPBind+"\r\n", 1))
	if err := errors.Join(err, conn.SetDeadline(time.Now().Add(30*time.Second))); err != nil {
		s.t.Fatal(err)
	}
	rest := bufio.NewReader(conn)
	resp, err := http.ReadResponse(rest, nil)
	if err != nil || resp.StatusCode != http.StatusOK {
		s.t.Fatalf("%q: %+v, %v", text, resp, err)
	}
	return resp, rest
}

func TestRemovedMember_ClosesTheConnectionsOfItsClients(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a := startVoters(t, "a")[0]
	gone := a.join("gone", true)
	const status, line = "GET /cluster/status/local\r\n\r\n", `{"kind":"item","id":"a"}` + "\n"
	open := map[string]io.Reader{}
	_, open["idle"] = send(gone, status)
	_, open["events"] = send(gone, "GET /cluster/events?follow=true\r\n\r\n")
	_, open["ingest"] = send(gone, fmt.Sprintf("POST /ingest\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", len(line), line))
	if st, b := request(t, "POST", a.url()+"/cluster/members/remove", `{"name":"gone"}`); st != http.StatusOK {
		t.Fatalf("the removal: %d %s", st, b)
	}
	for what, conn := range open {
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the %s connection stays open", what)
		}
	}
	for range 2 {
		if resp, _ := send(gone, status); !resp.Close || gone.local().Phase != "removed" {
			t.Errorf("a new connection is closed: %t; the phase is %s", resp.Close, gone.local().Phase)
		}
		gone.stop()
		gone.start()
	}
}
