package bootstrap

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A user's deletion may exist only in the old data on one voter's host. Each voter therefore offers the tombstones in its
// old data to the restorer, which repeats them before it creates the cluster.

// oldDataPartBytes is how much of the offer fits in one reply to a probe.
const oldDataPartBytes = 1 << 20

// beginReadingOldData prepares this member's offer, unless it has already begun to.
func (s *Seeker) beginReadingOldData() {
	if s.restore.readsOldData {
		return
	}
	s.restore.readsOldData = true

	s.inBackground(func() {
		var all []restore.OldData
		if s.opts.Restore.ReadOldData != nil {
			all = s.opts.Restore.ReadOldData()
		}
		text, _ := json.Marshal(all) // It has only strings and bytes.
		s.restore.oldData.Store(&text)
	})
}

// offerOldData adds the part of this member's offer that begins at offset to reply, if the offer is ready.
func (s *Seeker) offerOldData(offset uint64, reply *peer.ProbeReply) {
	text := s.restore.oldData.Load()
	if text == nil {
		return
	}

	size := uint64(len(*text))
	start := min(offset, size)
	reply.Erasures = (*text)[start:min(start+oldDataPartBytes, size)]
	reply.ErasuresBytes = size
}

// collectOldData returns the old data of all members of genesis, by name. It waits for those that are still reading
// theirs, and returns errVoterLost if one stops responding.
func (s *Seeker) collectOldData(ctx context.Context, genesis membership.Genesis) (map[string][]restore.OldData, error) {
	all := map[string][]restore.OldData{}
	for _, m := range genesis.Members {
		text, err := s.receiveOldData(ctx, m)
		if err != nil {
			return nil, err
		}

		var old []restore.OldData
		if err := json.Unmarshal(text, &old); err != nil {
			return nil, fmt.Errorf("decode the deleted users in the old data on %s: %w", m.Name, err)
		}
		all[m.Name] = old
	}
	return all, nil
}

func (s *Seeker) receiveOldData(ctx context.Context, m membership.Member) ([]byte, error) {
	var text []byte
	for {
		reply, err := s.askOldData(ctx, m, uint64(len(text)))
		if err != nil || reply.Incarnation != m.Incarnation {
			return nil, errVoterLost
		}

		if len(reply.Erasures) == 0 {
			// The member is still reading, or has restarted. In the foreground, it only goes on once this call has returned.
			text = nil
			isEmpty := membership.RestoreRole(reply.RestoreRole).IsEmpty()
			if !isEmpty || s.opts.Foreground || !beat.Sleep(ctx, probeEvery) {
				return nil, errVoterLost
			}
			continue
		}

		text = append(text, reply.Erasures...)
		if uint64(len(text)) >= reply.ErasuresBytes {
			return text, nil
		}
	}
}

// askOldData asks m, which may be this member, for the part of its offer that begins at offset.
func (s *Seeker) askOldData(ctx context.Context, m membership.Member, offset uint64) (peer.ProbeReply, error) {
	if m.Name != s.opts.Name {
		return s.opts.AskErasures(ctx, m.GRPCAddr, offset)
	}

	reply := peer.ProbeReply{Incarnation: m.Incarnation}
	s.DescribeRestore(peer.ProbeRequest{Restoring: true, ErasuresOffset: offset}, &reply)
	return reply, nil
}
