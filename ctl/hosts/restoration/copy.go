package restoration

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// copyBackup ensures that the founder's host has a verified copy of the backup.
func (r *Restore) copyBackup(ctx context.Context) error {
	reader, founder := r.named(r.Reader), r.named(r.Plan.Founder)
	r.Note("copying the backup to " + r.Reader)
	_, err := r.onEach(ctx, reader, Copy, func(request *Request) {
		request.Source = r.Plan.Store
		request.Identity = r.Identity
	})
	if err != nil || r.Reader == r.Plan.Founder {
		return err
	}

	r.Note("relaying the backup from " + r.Reader + " to " + r.Plan.Founder + " through this machine")
	if err := r.relay(ctx, reader[0], founder); err != nil {
		return err
	}

	// Without a source, the step only verifies the copy.
	_, err = r.onEach(ctx, founder, Copy, nil)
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

		write := func(request *Request) {
			request.From = next
			request.Pieces = pieces
		}
		if _, err := r.onEach(ctx, to, Receive, write); err != nil {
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
