package httpd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// patchAttempts limits the compare-and-swap attempts for a settings patch. An attempt only fails because a
// concurrent change succeeded.
const patchAttempts = 100

// collectionName returns the collection in the path of a request that changes it.
func (r *request) collectionName() (string, error) {
	name := r.PathValue("name")
	if r.Method != http.MethodPut && r.Header.Get("Idempotency-Key") != "" { // Ignoring it would let a retry delete a new collection with the same name.
		return name, api.BadField("Idempotency-Key", "is not supported when changing or deleting a collection; read the collection before you retry")
	}
	return name, cmp.Or(api.CheckID("name", name), api.CheckWritable("name", name))
}

// deleteCollection runs on the leader. An unknown name is an error, because it is more likely to be a typo
// than a retry.
func (s *writes) deleteCollection(w http.ResponseWriter, r *request) error {
	name, err := r.collectionName()
	if err != nil {
		return err
	}
	was, _, err := s.data.Collection(r.Context(), name, data.Read{Linearizable: true})
	if err != nil {
		return err
	}
	res, err := s.manage(w, r, command.DeleteCollection{Name: name})
	if err != nil {
		return err
	}
	if len(res.Refused) > 0 {
		return refused(res.Refused[0])
	}
	return writeJSON(w, http.StatusOK, was)
}

// patchCollection runs on the leader. It merges the patch into the current settings and writes the result
// with a compare-and-swap, so that the state machine does not have to process JSON.
func (s *writes) patchCollection(w http.ResponseWriter, r *request) error {
	name, err := r.collectionName()
	if err != nil {
		return err
	}
	for range patchAttempts {
		have, err := s.data.Schema(r.Context(), name)
		if err != nil {
			return err
		}
		amend, err := amendment(&have, r.body)
		if err != nil {
			return err
		}
		res, err := s.manage(w, r, amend)
		switch {
		case err != nil:
			return err
		case len(res.Refused) == 0:
			now, _, err := s.data.Collection(r.Context(), name, data.Read{MinIndex: res.ID.Index})
			if err != nil {
				return err
			}
			w.Header().Set("ETag", now.ETag())
			return writeJSON(w, http.StatusOK, now)
		case res.Refused[0].Code != command.CodeSchemaChanged:
			return refused(res.Refused[0])
		}
	}
	return api.NewProblem(api.CodeOverloaded, fmt.Sprintf("other requests changed collection %q %d times while this patch was being merged", name, patchAttempts))
}

// amendment returns the record that applies patch to c.
func amendment(c *entity.Collection, patch []byte) (command.Amend, error) {
	want, sharded, err := record.PatchSchema(change.Settings(c), patch)
	if err != nil {
		return command.Amend{}, err
	}
	if sharded != c.Sharded {
		return command.Amend{}, api.NewProblem(api.CodeSchemaInUse, fmt.Sprintf("collection %q: the sharded setting cannot be changed", c.Name))
	}

	return command.Amend{Collection: command.Collection{Name: c.Name, Schema: want}, Version: c.Version, Reweigh: c.Reweighs(&want)}, nil
}

// manage writes record x, which requires the "manage" capability, on the leader. It always waits for a
// quorum, because the response depends on the outcome.
func (s *writes) manage(w http.ResponseWriter, r *request, x command.Record) (res proxy.Written, err error) {
	if err := s.activate(r.Context(), ident.CapManage); err != nil {
		return proxy.Written{}, err
	}
	var b command.Builder
	b.Add(x)
	if r.condition.given() {
		res, err = s.writeIf(r, &b, "")
	} else {
		res, err = s.data.Write(r.Context(), proxy.Write{Data: b.Bytes(), Ack: api.AckQuorum})
	}
	if err == nil {
		setReflected(w.Header(), res.ID.Term, res.ID.Index)
	}
	return res, err
}

// pointToPatch adds a hint to use PATCH to the error for a PUT that would change the half-life or a weight.
// The error code is part of the replicated state and has other causes too, so it first checks on a copy of
// the settings that a PATCH would succeed. If this member cannot read the settings, it adds the hint anyway.
func (s *writes) pointToPatch(ctx context.Context, refusal error, want command.Collection) error {
	p := api.ProblemOf(refusal)
	if p.Code != api.CodeSchemaInUse || want.Sharded {
		return refusal
	}
	if have, err := s.data.Schema(ctx, want.Name); err == nil {
		now := time.Now().UnixMilli()
		if _, err := have.Reweigh(want.Schema, now, now); err != nil {
			return refusal
		}
	}
	return api.NewProblem(p.Code, fmt.Sprintf("%s; use PATCH /collections/%s to change it from now on", p.Detail, want.Name))
}

// operates reports whether r's API key has the operate role. Forwarded requests include the client's key.
func (a Access) operates(r *http.Request) bool {
	if a.Key == nil {
		return true
	}
	_, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	key, known := a.Key(strings.TrimSpace(secret))
	return known && key.Has(auth.Operate)
}
