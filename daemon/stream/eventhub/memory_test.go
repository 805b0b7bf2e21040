package eventhub_test

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
)

// lone is a hub with one member, which leads in a term.
type lone struct {
	*eventhub.Hub
	state *eventstest.Memory
	now   time.Time // zero: the clock runs
	term  uint64
}

func (l *lone) time() time.Time {
	if l.now.IsZero() {
		return time.Now()
	}
	return l.now
}

func newLone(with ...func(*eventhub.Options)) *lone {
	l := &lone{state: eventstest.New(1), now: time.UnixMilli(1_760_000_000_000), term: 1}
	o := eventhub.Options{
		State:    func() (eventhub.State, error) { return l.state, nil },
		Wait:     func(ctx context.Context, _ uint64) error { <-ctx.Done(); return ctx.Err() },
		Activate: func(context.Context) error { return nil },
		Term:     func() uint64 { return l.term },
		Now:      l.time,
		Write: func(_ context.Context, write []byte) ([]command.Refusal, error) {
			return l.state.Write(write, l.time())
		},
	}
	for _, f := range with {
		f(&o)
	}
	l.Hub = eventhub.New(o)
	return l
}
