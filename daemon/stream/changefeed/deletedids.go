package changefeed

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// DeletedIDs searches this member's log for the ids of deleted users, whose hashes must have been made with the zero
// salt. complete is false if the log no longer has one of the deletions. A tombstone that was copied from another
// cluster counts as found, but has no id.
func (s *Source) DeletedIDs(ctx context.Context, deletions entity.Erasures) (ids map[entity.User]string, complete bool, err error) {
	if len(deletions) == 0 {
		return nil, true, nil
	}

	l, err := s.look()
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = l.view.Close() }()

	ids = map[entity.User]string{}
	copied := map[string]bool{} // by hash, in hexadecimal
	only := change.Filter{Kinds: []string{api.KindDeleteUser, api.KindApplied}, Applied: true}
	for next := l.replica.FirstIndex(); next <= l.end.Index; {
		if err := context.Cause(ctx); err != nil {
			return nil, false, err
		}

		entries, err := l.replica.Entries(next, l.end.Index+1, scanBytes)
		if errors.Is(err, raft.ErrCompacted) {
			next = max(next+1, l.replica.FirstIndex())
			continue
		}
		if err != nil {
			return nil, false, fmt.Errorf("read the log from index %d on: %w", next, err)
		}
		next += uint64(len(entries))

		for _, e := range entries {
			// Void records are included, because a deletion from a missing collection is one.
			lines, err := change.Append(nil, change.Entry{Entry: e}, change.Position{}, only)
			if err != nil {
				return nil, false, err
			}
			for _, line := range lines {
				if line.Kind == api.KindDeleteUser {
					ids[entity.Salt{}.User(line.User)] = strings.Clone(line.User)
				} else if tombstone := line.Applied[0].DeletedUser; tombstone != nil {
					copied[tombstone.UserHash] = true
				}
			}
		}
	}

	for _, d := range deletions {
		if ids[d.User] == "" && !copied[hex.EncodeToString(d.User[:])] {
			return ids, false, nil
		}
	}
	return ids, true, nil
}
