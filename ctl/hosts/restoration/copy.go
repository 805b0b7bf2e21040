package restoration

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// copies reports whether the named member's host gets a copy of the backup. A non-voter needs one only to
// pass it on.
func (r *Restore) copies(member string) bool { return r.Plan.Votes(member) || member == r.Reader.Name }

// needsCopy reports whether m has yet to read its copy of the backup. Only the member's own response can rule that out,
// because a member that has failed halfway also has files in its data directory.
func (r *Restore) needsCopy(m bundle.Member) bool {
	hasLoaded := r.Phase(m) == Starting && r.Plan.isLoadedIn(r.Report(m).Status)
	return r.copies(m.Name) && r.Phase(m) < Restored && !hasLoaded
}

// copyBackup ensures that every voter that has not restored the backup yet has a verified copy on its host. A host
// that cannot read the store gets its copy from another host.
func (r *Restore) copyBackup(ctx context.Context) error {
	needing := r.where(r.needsCopy)
	if len(needing) == 0 {
		return nil
	}

	if r.Stopped { // The hosts already have a copy, unless it has been removed since.
		r.Note("checking the copy of the backup on " + namesOf(needing))
	} else {
		r.Note("copying the backup to " + namesOf(needing))
	}
	_, err := r.onEach(ctx, needing, Copy, func(request *Request) { request.Identity = r.Identity })
	failures := failuresIn(err)
	holders := r.where(func(m bundle.Member) bool {
		return r.copies(m.Name) && r.Phase(m) < Restored && failures[m.Name] == nil
	})
	if failures == nil || len(holders) == 0 {
		return err
	}

	lacking := slices.DeleteFunc(needing, func(m bundle.Member) bool { return failures[m.Name] == nil })
	r.Note("relaying the backup from " + holders[0].Name + " to " + namesOf(lacking) + " through this machine")
	if err := r.relay(ctx, holders[0], lacking); err != nil {
		return err
	}

	// This time, the step finds a copy and only verifies it.
	_, err = r.onEach(ctx, lacking, Copy, nil)
	return err
}

// relay transfers a copy between hosts, which cannot log in to each other.
func (r *Restore) relay(ctx context.Context, from bundle.Member, to []bundle.Member) error {
	const noteEvery = 15 * time.Second

	var next Position
	var relayed int64
	noted := time.Now()
	for {
		responses, err := r.onEach(ctx, []bundle.Member{from}, Send, func(request *Request) { request.From = next })
		pieces := responses[from.Name].Pieces
		if err != nil || len(pieces) == 0 {
			return err
		}
		if _, err := r.onEach(ctx, to, Receive, func(request *Request) { request.Pieces = pieces }); err != nil {
			return err
		}

		for _, piece := range pieces {
			next = piece.End()
			relayed += int64(len(piece.Content))
		}

		if time.Since(noted) >= noteEvery {
			r.Note("relayed " + words.Bytes(relayed) + " of about " + words.Bytes(r.Plan.Point.Bytes))
			noted = time.Now()
		}
	}
}
