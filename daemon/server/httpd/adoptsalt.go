package httpd

import (
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A cluster without a salt adopts the first one that arrives in a copied line. The tombstones that it already has were
// hashed with the zero salt, and would not match the copied histories. Before such a line is accepted, the leader
// therefore finds the deleted users' ids in its log, and writes their tombstones again with the new salt.

// errDeletedIDsGone means that a tombstone cannot be hashed with another salt.
var errDeletedIDsGone = errors.New("the id of a deleted user is no longer in the log")

// saltOf returns the salt that the current record would make a cluster adopt, or the zero Salt.
func saltOf(records command.Records) entity.Salt {
	switch records.Kind() {
	case command.RecordInteraction, command.RecordTimedInteraction:
		return records.Interaction().Salt
	case command.RecordPurgeHistory:
		return records.PurgeHistory().Salt
	case command.RecordApplied:
		deleted, _ := records.Carried().Fact.(command.DeletedUser)
		return deleted.Salt
	default:
		return entity.Salt{}
	}
}

// protectDeletedUsers returns a version of read that calls rehashTombstones before it accepts a line with a salt. If
// that is impossible, the line fares as it would in a cluster with a different salt: a history is refused, and a
// tombstone is skipped. read must decode one line and add at most one record to out.
func (s *writes) protectDeletedUsers(r *request, out *command.Builder, read func([]byte) error) func([]byte) error {
	var checked bool
	var outcome error
	return func(line []byte) error {
		before := *out // A Builder only appends, so restoring this copy removes the record.
		if err := read(line); err != nil || out.Count() == before.Count() {
			return err
		}
		if checked && outcome == nil {
			return nil
		}

		added := out.Last()
		added.Next()
		salt := saltOf(added)
		if salt == (entity.Salt{}) {
			return nil
		}
		if !checked {
			outcome = s.rehashTombstones(r.Context(), salt)
			checked = true
		}
		if outcome == nil {
			return nil
		}

		isTombstone := added.Kind() == command.RecordApplied || added.Kind() == command.RecordPurgeHistory
		*out = before
		switch {
		case !errors.Is(outcome, errDeletedIDsGone):
			return &interruption{outcome}
		case isTombstone:
			return nil
		}
		return api.BadField("salt", "cannot be adopted, because this cluster could not recognize the histories of the users that it has deleted; "+
			"delete those users again, or omit the interactions")
	}
}

// rehashTombstones makes a cluster without a salt adopt salt and store its tombstones under it, in one write. It does
// nothing if the cluster has a salt or no tombstones. It must run on the leader.
func (s *writes) rehashTombstones(ctx context.Context, salt entity.Salt) error {
	// A salt never changes, so finding one needs no quorum.
	fingerprint, err := s.data.SaltFingerprint(ctx, data.Read{})
	if err != nil || fingerprint != api.NoSalt {
		return err
	}
	deletions, err := s.data.DeletionsBeforeSalt(ctx, data.Read{Linearizable: true})
	if err != nil || len(deletions) == 0 {
		return err
	}

	ids, complete, err := s.feeds.DeletedIDs(ctx, deletions)
	if err != nil {
		return err
	}
	if !complete {
		return errDeletedIDsGone
	}
	collections, err := s.data.Collections(ctx, data.Read{})
	if err != nil {
		return err
	}

	write := rehashed(deletions, ids, salt, collections)
	if write.Count() == 0 {
		return nil
	}
	res, err := s.data.Write(ctx, proxy.Write{Data: write.Bytes(), Ack: api.AckQuorum})
	switch {
	case err != nil:
		return err
	case res.Denied != nil:
		return refused(*res.Denied)
	case len(res.Refused) > 0:
		return refused(res.Refused[0])
	}
	return nil
}

// rehashed returns the records that repeat deletions under salt, for the users in ids. collections are those that exist.
func rehashed(deletions entity.Erasures, ids map[entity.User]string, salt entity.Salt, collections []string) *command.Builder {
	var write command.Builder
	for _, d := range deletions {
		id, ok := ids[d.User]
		if !ok {
			continue
		}

		fact := command.DeletedUser{Salt: salt, User: salt.User(id), Stamp: d.Stamp, Everywhere: d.Collection == ""}
		if fact.Everywhere || slices.Contains(collections, d.Collection) {
			write.Add(command.Carried{Collection: d.Collection, Fact: fact})
		} else { // Only a purge can leave a tombstone for a missing collection.
			write.Add(command.PurgeHistory{Collection: d.Collection, Salt: salt, User: fact.User, Stamp: d.Stamp})
		}
	}
	return &write
}

// saltFingerprint returns the value of api.Collections.SaltFingerprint.
func (s *reads) saltFingerprint(ctx context.Context, read data.Read) (string, error) {
	fingerprint, err := s.data.SaltFingerprint(ctx, read)
	if err != nil || fingerprint != api.NoSalt {
		return fingerprint, err
	}
	deletions, err := s.data.DeletionsBeforeSalt(ctx, data.Read{})
	if err != nil {
		return "", err
	}

	_, complete, err := s.feeds.DeletedIDs(ctx, deletions)
	if !complete {
		return api.NoAdoptableSalt, err
	}
	return api.NoSalt, nil
}
