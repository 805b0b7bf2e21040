package outbox_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
)

// takeKeyed takes a view with an idempotency key from a client with these secrets, of which it sends the first.
func (s *site) takeKeyed(key, user string, secrets ...string) {
	h := command.NewHasher(secrets[1:])
	var b command.Builder
	b.Signal(command.Signal{Item: items[0], Type: "view", User: user, Milli: 1000})
	b.KeyLast(h.Hash(secrets[0], key))

	if _, err := s.box.Take(h.AddOtherKeys(b.Bytes()), s.store.Position().Stamp); err != nil {
		s.w.t.Fatalf("%s: take: %v", s.name, err)
	}
}

func TestPending_ShowsARepetitionWithAnotherSecretOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	defer w.close()
	s := w.sites[0]
	deliver := func() {
		s.deliver()
		s.apply(len(w.log))
	}

	s.takeKeyed("delivered", "ann", "old")
	deliver()
	s.takeKeyed("waiting", "ann", "old")
	s.takeKeyed("used again", "ann", "old")

	s.takeKeyed("delivered", "ann", "new", "old")
	s.takeKeyed("waiting", "ann", "new", "old")
	s.takeKeyed("used again", "bob", "new", "old")
	if got := s.shows(items[0]); got != 4 {
		t.Errorf("before the delivery, the member shows 4 views as %d", got)
	}

	deliver()
	if got := s.shows(items[0]); got != 4 {
		t.Errorf("after the delivery, the member shows 4 views as %d", got)
	}
}
