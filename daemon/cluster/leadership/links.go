package leadership

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// blame is a period during which another voter has better links than this leader.
type blame struct {
	term        uint64 // 0 if there is no such period
	began, last time.Time
}

// relief returns the voter that this leader, whose status is s, should transfer to now because of its bad
// links, or 0.
//
// The condition must last for slowFor. Members detect a follower's failure a few seconds apart, and in the
// meantime its link with the leader looks like the only bad one.
func (l *Leadership) relief(s replica.Status) ident.MemberID {
	judged := l.opts.Monitor.Judged()
	picture := judged.LeaderPicture(s.Progress)
	if l.opts.StaysWhenSlow {
		picture.Links = picture.Links.Where(func(l api.BadLink) bool { return l.Broken() || l.NewFailure != "" || l.Failures > 0 })
	}

	successor, err := ident.ParseMemberID(picture.Relief())
	if err != nil {
		return 0
	}

	// A transfer is impossible while a flapping link is down, so a short gap does not reset the timer.
	now := time.Now()
	if l.blame.term != s.Term || now.Sub(l.blame.last) > relapseWithin {
		l.blame = blame{term: s.Term, began: now}
	}
	l.blame.last = now

	agoMS, returned := l.transfersAgoMS(judged)
	if now.Sub(l.blame.began) < slowFor || paused(agoMS) && !returned {
		return 0
	}
	return successor
}
