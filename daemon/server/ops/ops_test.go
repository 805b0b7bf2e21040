package ops_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// silentB answers for every member but b, which takes a request and is silent.
type silentB struct{ opstest.Statuses }

func (silentB) Do(ctx context.Context, addr string, r *proxy.Request) (*proxy.Response, error) {
	if addr == "b:9600" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	switch r.URI {
	case "/cluster/status/local":
		return opstest.Respond(api.LocalStatus{Name: "c", Capabilities: ident.Supported.Names()}, nil)
	case "/cluster/ops/of-c":
		return opstest.Respond(api.Operation{Op: "of-c", Member: "c"}, nil)
	case "/cluster/ops/other":
		return nil, api.NewProblem(api.CodeNotFound, "there is no operation")
	}
	return opstest.Respond(struct{}{}, nil)
}

// A request for the status of all members is answered before its deadline, although one of them is silent.
func TestOps_ASilentMemberCostsNoAnswer(t *testing.T) {
	t.Parallel()
	for name, ask := range map[string]func(context.Context, opstest.Parts) error{
		"why": func(ctx context.Context, o opstest.Parts) error {
			w, err := o.Cluster.Why(ctx, "b", false)
			if err == nil && (w.Error == nil || w.Error.Code != "timeout") {
				err = fmt.Errorf("b answered %+v, want a timeout", w.Error)
			}
			return err
		},
		"faults": func(ctx context.Context, o opstest.Parts) error {
			if f := o.Cluster.Faults(ctx); !slices.Equal(f.Failed, []string{"b"}) {
				return fmt.Errorf("failed are %q, want b", f.Failed)
			}
			return nil
		},
		"an operation that a member ran": func(ctx context.Context, o opstest.Parts) error {
			_, err := o.Ops.AskOperation(ctx, "of-c")
			return err
		},
		"an operation that b may have run": func(ctx context.Context, o opstest.Parts) error {
			if _, err := o.Ops.AskOperation(ctx, "other"); err == nil || !strings.Contains(err.Error(), "b") {
				return fmt.Errorf("%w, want b to be named", err)
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := opstest.New(t, opstest.Genesis("a", "b", "c"), "a")
			o := m.Parts(t, opstest.Options{Remote: silentB{}, Journal: journal.New(journal.Options{Now: func() time.Time { return opstest.Start }})})
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
				defer cancel()
				if err := ask(ctx, o); err != nil {
					t.Error(err)
				}
				if ctx.Err() != nil {
					t.Error("the answer came when the caller waited no longer")
				}
			})
		})
	}
}
