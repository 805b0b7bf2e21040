package apply

import (
	"cmp"
	"strings"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// interaction stores an interaction that was copied from another cluster.
func (w *writer) interaction(i command.Interaction) (done, error) {
	c, refused := w.subject(i.Collection, "item", i.Item)
	if refused != nil {
		return done{refused: refused}, nil
	}
	if _, ok := c.Type(i.Type); !ok && i.Type != "" {
		return refuse(command.CodeUnknownSignal, "collection %q has no signal %q", i.Collection, i.Type), nil
	}
	switch {
	case i.Salt == entity.Salt{}:
		return refuse(command.CodeBadRequest, "salt: is zero"), nil
	case c.NoInteractions:
		return done{void: true}, nil
	case !w.adoptSalt(i.Salt):
		return refuse(command.CodeBadRequest, "salt: this cluster hashes its users with another one; copy interactions into a cluster that has had no signal with a user"), nil
	}
	if late, err := w.deletedSince(c, w.madeAt(cmp.Or(i.Observed, i.At)), i.User); late || err != nil {
		return done{void: true}, err
	}
	w.use(c)
	if err := w.noteUnknownUsers(c); err != nil { // The source may have seen users whose histories have expired.
		return done{}, err
	}
	if !c.Sharded {
		return w.storeInteraction(c, i)
	}
	if c.InteractionsFrom == 0 {
		c.InteractionsFrom, c.Salt = w.id.Index, i.Salt
		w.changed(c)
	}
	w.beginTimes(c)
	return done{}, nil
}

// storeInteraction stores a copied interaction that has been accepted. Generations only advance as far as
// they had on the source cluster, so that a copy of an idle collection does not expire history that the
// source still has.
func (w *writer) storeInteraction(c *entity.Collection, i command.Interaction) (done, error) {
	r, err := w.row(c.ID, i.Item)
	if err != nil {
		return done{}, err
	}
	x := entity.Interaction{Meaning: i.Meaning}
	x.Item, err = w.identify(c, r)
	if err != nil || x.Item == 0 {
		return done{void: true}, err
	}
	if typ, ok := c.Type(i.Type); ok {
		x.Meaning = c.Meaning(typ)
	}
	now := w.stamp.Millis()
	x.At = min(cmp.Or(i.Observed, i.At, now), now)
	generation := c.Generation(min(cmp.Or(i.At, now), now))
	g, ok := w.m.interactions.generations[c.ID]
	switch {
	case !ok:
		w.m.interactions.generations[c.ID] = &generations{Generations: entity.Generations{Current: generation}}
	case generation > g.Current:
		w.advance(c.ID, g, generation)
	case g.Current > c.Generation(now): // deleteInteractions has skipped generations
		generation = g.Current
	case generation+1 < g.Current:
		return done{void: true}, nil // it has expired here
	}
	return done{}, w.remind(c, userKey{c.ID, generation, i.User}, x)
}

// adoptSalt sets the cluster's salt to the non-zero salt if it has none. It returns false if the cluster has
// a different one.
func (t *txn) adoptSalt(salt entity.Salt) bool {
	if t.m.interactions.salt == (entity.Salt{}) {
		t.m.interactions.salt = salt
		t.salted = true
	}
	return t.m.interactions.salt == salt
}

// adoptFact stores deduplication state that was copied along with a collection.
func (w *writer) adoptFact(a command.Carried) (done, error) {
	c, refused := w.collection(a.Collection)
	if refused != nil {
		return done{refused: refused}, nil
	}

	switch fact := a.Fact.(type) {
	case command.UsedKey:
		return w.adoptKey(c, fact)
	case command.LoadedSource:
		return w.adoptSource(c, fact)
	case command.DeletedUser:
		if fact.Salt != (entity.Salt{}) && !w.adoptSalt(fact.Salt) {
			return done{void: true}, nil // No user has that hash here.
		}
		return done{}, w.adoptDeletion(c, fact)
	case command.Origin:
		c.Origin = strings.Clone(string(fact))
		w.changed(c)
		return done{}, nil
	}
	return done{}, unhandled(command.RecordApplied)
}
