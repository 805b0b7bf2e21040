package client_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

type responder = func(*http.Request) (*http.Response, error)

// trio is a cluster of the members a, b and c, which advertise their names as addresses. Only c has a copy of its shard.
type trio struct {
	id      string
	blocked string // the members behind a proxy that does not pass relay requests on
	down    string // the members that do not run

	mu  sync.Mutex
	ran []string // "MEMBER METHOD PATH" of each request, and " with a key" if it had one
}

func refusal(by string, code api.Code, detail string) *http.Response {
	resp := answer(api.NewProblem(code, "").Status, http.Header{}, fmt.Sprintf(`{"code":%q,"detail":%q,"effect":"none"}`, code, detail))
	resp.Header.Set("Content-Type", api.ProblemType)
	resp.Header.Set(api.HeaderMember, by)
	return resp
}

// member responds as the member called name does.
func (c *trio) member(name string) responder {
	return func(r *http.Request) (*http.Response, error) {
		rest, relayed := strings.CutPrefix(r.URL.Path, api.PathRelay)
		target, path, _ := strings.Cut(rest, "/")
		switch want := r.Header.Get(api.HeaderCluster); {
		case relayed && strings.Contains(c.blocked, name):
			return answer(http.StatusNotFound, http.Header{}, "not found"), nil
		case want != "" && want != c.id:
			c.note(name, r, r.URL.Path)
			return refusal(name, api.CodeWrongCluster, "this member belongs to cluster "+c.id), nil
		case !relayed:
			return c.run(name, r, r.URL.Path)
		case strings.Contains(c.down, target):
			return refusal(name, api.CodeMemberUnreached, target+" was not reached"), nil
		}
		resp, err := c.run(target, r, "/"+path)
		resp.Header.Set(api.HeaderRelay, name)
		return resp, err
	}
}

func (c *trio) note(name string, r *http.Request, path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	line := name + " " + r.Method + " " + path
	if r.Header.Get("Authorization") != "" {
		line += " with a key"
	}
	c.ran = append(c.ran, line)
}

func (c *trio) run(name string, r *http.Request, path string) (*http.Response, error) {
	c.note(name, r, path)
	var body any = map[string]string{"member": name, "name": name, "id": "1"}
	switch path {
	case "/cluster/members":
		members := api.Members{ClusterID: c.id}
		for _, m := range []string{"a", "b", "c"} {
			members.Members = append(members.Members, api.Member{Name: m, HTTPAddr: m})
		}
		body = members
	case "/cluster/status":
		s := api.Status{Shards: []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "c", State: api.CopyReady}}}}}
		if strings.Contains(c.down, "c") {
			s.Shards[0].Copies[0].State = api.CopyUnreachable
		}
		for _, m := range []string{"a", "b", "c"} {
			s.Regions = append(s.Regions, api.Region{Name: m, Reachable: !strings.Contains(c.down, m), LastIndex: new(uint64(7))})
		}
		body = s
	case "/cluster/snapshot":
		if strings.Contains(r.URL.RawQuery, "shard") && name != "c" {
			return refusal(name, api.CodeShardUnavailable, "there is no copy here"), nil
		}
	case "/cluster/reconcile":
		if name == "a" {
			return refusal(name, api.CodeBadRequest, "a is this member"), nil
		}
	}
	raw, err := json.Marshal(body)
	return answer(http.StatusOK, http.Header{api.HeaderMember: {name}}, string(raw)), err
}

// balancer sends each request to the next of some members.
func (c *trio) balancer(names ...string) responder {
	turn := 0
	return func(r *http.Request) (*http.Response, error) {
		c.mu.Lock()
		turn++
		name := names[turn%len(names)]
		c.mu.Unlock()
		return c.member(name)(r)
	}
}

// behind returns a client with a key, whose only endpoint is entry. At the advertised addresses of a, b and c is elsewhere.
func behind(t *testing.T, entry responder, elsewhere func(name string) responder) *client.Client {
	t.Helper()
	n := network{"entry": entry, "a": elsewhere("a"), "b": elsewhere("b"), "c": elsewhere("c")}
	c, err := client.New(client.Options{Endpoints: []string{"http://entry"}, Token: "secret", Transport: n})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func all(r responder) func(string) responder { return func(string) responder { return r } }

func planFor(survivor string) api.RecoverPlan {
	return api.RecoverPlan{ClusterID: "ours", Survivor: api.RecoverMember{Name: survivor, HTTPAddr: survivor}}
}

func TestClient_ReachesEveryMemberThroughOne(t *testing.T) {
	t.Parallel()
	for _, advertised := range []string{"refuse", "hang", "are of another cluster"} {
		for _, entry := range []string{"a", "a b c"} {
			t.Run("addresses "+advertised+", through "+entry, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ours, other := &trio{id: "ours"}, &trio{id: "other"}
					elsewhere := map[string]func(string) responder{"refuse": all(refused), "hang": all(hung), "are of another cluster": other.member}[advertised]
					c := behind(t, ours.balancer(strings.Fields(entry)...), elsewhere)
					start := time.Now()
					views, err := c.RecoverViews(t.Context())
					if err != nil || len(views) != 3 || views[0].Name+views[1].Name+views[2].Name != "abc" {
						t.Errorf("views %+v, %v", views, err)
					}
					if took := time.Since(start); took > 200*time.Millisecond {
						t.Errorf("the views took %s", took)
					}
					for _, p := range placesOf(t, c) {
						if events, err := c.Events(t.Context(), p, client.EventQuery{}); err != nil || events[0].Member != p.Member {
							t.Errorf("events of %s: %+v, %v", p.Member, events, err)
						}
						if _, err := c.WriteAt(t.Context(), p, http.MethodPost, "items", nil); err != nil || !slices.Contains(ours.ran, p.Member+" POST /items with a key") {
							t.Errorf("a write at %s: %v", p.Member, err)
						}
						if a, err := c.Recover(t.Context(), planFor(p.Member)); err != nil || a.Member != p.Member {
							t.Errorf("a plan for %s: %+v, %v", p.Member, a, err)
						}
						if _, from, err := c.Reconcile(t.Context(), api.ReconcileRequest{Region: "a"}); err != nil || from.Member == "a" {
							t.Errorf("an exchange with a ran on %q: %v", from.Member, err)
						}
					}
					for _, request := range other.ran {
						if !strings.HasSuffix(request, " GET /healthz") {
							t.Errorf("the other cluster received %q", request)
						}
					}
				})
			})
		}
	}
}

// A member that can be reached directly does not depend on another one, and its snapshot does not travel twice.
func TestClient_PrefersTheAdvertisedAddress(t *testing.T) {
	t.Parallel()
	for _, blocked := range []string{"", "abc"} {
		synctest.Test(t, func(t *testing.T) {
			ours, entry := &trio{id: "ours", blocked: blocked}, &trio{id: "ours", blocked: blocked}
			c := behind(t, entry.member("a"), ours.member)
			if a, err := c.Recover(t.Context(), planFor("b")); err != nil || a.Member != "b" || !slices.Contains(ours.ran, "b POST /cluster/recover with a key") {
				t.Errorf("blocked members %q: %+v, %v; the advertised addresses received %q", blocked, a, err, ours.ran)
			}
		})
	}
}

// A cluster must be backed up before an upgrade, even if its release has no relay route.
func TestClient_ReachesAMemberWithoutTheRelayRoute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ours := &trio{id: "ours"}
		withoutRelay := func(name string) responder {
			return func(r *http.Request) (*http.Response, error) {
				if strings.HasPrefix(r.URL.Path, api.PathRelay) {
					return refusal(name, api.CodeNoRoute, "there is no route"), nil
				}
				return ours.member(name)(r)
			}
		}

		c := behind(t, withoutRelay("a"), withoutRelay)
		if _, err := c.Snapshot(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// A proxy that blocks relay requests leaves only the member at the endpoint. The others are not reported as lost.
func TestClient_SaysWhichMemberItCannotReach(t *testing.T) {
	t.Parallel()
	for _, elsewhere := range []responder{refused, hung} {
		synctest.Test(t, func(t *testing.T) {
			ours := &trio{id: "ours", blocked: "abc"}
			c := behind(t, ours.member("a"), all(elsewhere))
			want := func(what, member string, err error) {
				t.Helper()
				if e, ok := errors.AsType[*client.UnreachableError](err); !ok || e.Member != member ||
					!strings.HasPrefix(err.Error(), "cannot reach "+member+" from here") || !strings.Contains(err.Error(), "not from tidald") {
					t.Errorf("%s: %v, want that %s cannot be reached", what, err, member)
				}
			}
			_, err := c.Snapshot(t.Context())
			want("snapshot", "c", err)
			_, err = c.RecoverViews(t.Context())
			want("views", "b", err)
			_, err = c.Recover(t.Context(), planFor("b"))
			want("plan", "b", err)
			if a, err := c.Recover(t.Context(), planFor("a")); err != nil || a.Member != "a" {
				t.Errorf("a plan for the member at the endpoint: %+v, %v", a, err)
			}
		})
	}
}

// A member that no other member reaches either is down, which is a matter of the cluster.
func TestClient_AMemberThatIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ours := &trio{id: "ours", down: "c"}
		c := behind(t, ours.member("a"), all(refused))
		if views, err := c.RecoverViews(t.Context()); err != nil || len(views) != 2 {
			t.Errorf("views %+v, %v", views, err)
		}
		_, err := c.Snapshot(t.Context())
		if p, _ := errors.AsType[*api.Problem](err); cmp.Or(p, &api.Problem{}).Code != api.CodeShardUnavailable {
			t.Errorf("snapshot: %v", err)
		}
	})
}
