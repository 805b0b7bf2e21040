package site

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// click is the type of the signals that pages send. It keeps their uncertain counts apart from the exact ones.
const click = "click"

// eventID is random like a UUID, which costs the members more than ascending keys would.
func eventID() string { return rand.Text() }

func (s *site) acknowledged(collection, item, signal string) {
	s.ledger.count(collection, item, signal)
	s.signals.Add(1)
}

// addSignals sends signals with the Go client.
func (v *visitor) addSignals(collection string, signals ...client.Signal) error {
	if _, err := v.collection(collection).AddSignals(v.ctx, signals); err != nil {
		return fmt.Errorf("add signals to %s: %w", collection, err)
	}
	for _, signal := range signals {
		v.acknowledged(collection, signal.Item, signal.Type)
	}
	return nil
}

func (v *visitor) signalFromBackend() error {
	signals := make([]client.Signal, v.plan.Batch)
	for i := range signals {
		signals[i] = client.Signal{Item: v.item(), Type: "view", User: v.user(), Key: eventID()}
	}
	signals[0].Type = "buy"
	return v.addSignals(products, signals...)
}

// signalToSmallCollection leaves the idempotency key to the Go client.
func (v *visitor) signalToSmallCollection() error {
	name := pick(v, archive, plainCollection(v.random.IntN(plainCollections)))
	return v.addSignals(name, client.Signal{Item: itemID(v.random.IntN(smallItems)), Type: "view", User: v.user()})
}

func (v *visitor) signalWithEventIDs() error {
	signals := make([]api.Signal, v.plan.Batch)
	for i := range signals {
		signals[i] = api.Signal{Collection: products, Item: v.item(), Signal: "view", User: v.user(), Key: eventID()}
	}
	if err := v.send(v.ctx, v.postEvents(signals...)); err != nil {
		return err
	}

	for _, signal := range signals {
		v.acknowledged(products, signal.Item, signal.Signal)
	}
	return nil
}

func (s *site) postEvents(signals ...api.Signal) request {
	return request{method: http.MethodPost, path: "/signals", token: s.eventsKey.secret, body: signals}
}

// pageFilter is the filter in the web pages' scoped tokens. It matches every product.
const pageFilter = "price:1.."

func (s *site) pageToken(scope api.Scope) (string, error) {
	return client.ScopedToken(s.pageKey.name, s.pageKey.secret, scope, s.clock.now().Add(time.Hour))
}

// sendFromPage sends a request with the scoped token of a user, as in docs/build/tokens.md.
func (v *visitor) sendFromPage(user string, r request) error {
	token, err := v.pageToken(api.Scope{Collections: []string{products}, User: user, Filter: pageFilter, Signals: []string{click}})
	if err != nil {
		return err
	}
	r.token = token
	return v.send(v.ctx, r)
}

// signalFromPage counts the first click of a user on an item. Whether a further one counts depends on its time.
func (v *visitor) signalFromPage() error {
	user, signal := v.user(), api.Signal{Collection: products, Item: v.item(), Signal: click}
	doubt := func() { v.ledger.doubtClick(products, signal.Item) }
	if err := v.sendFromPage(user, request{method: http.MethodPost, path: "/signals", body: signal, repeated: doubt}); err != nil {
		return err
	}

	if _, again := v.clicked.LoadOrStore([2]string{user, signal.Item}, true); again {
		doubt()
	} else {
		v.acknowledged(products, signal.Item, signal.Signal)
	}
	return nil
}

// order is an event that is sent three times with one key. The comparison with the ledger shows how often it has counted.
func (s *site) order() api.Signal {
	return api.Signal{Collection: products, Item: itemID(s.firstItem()), Signal: "buy", Key: fmt.Sprint("order-", s.day)}
}

func (s *site) sendOrder() {
	order := s.order()
	s.mustSend(s.postEvents(order))
	s.ledger.count(products, order.Item, order.Signal)
}

func (s *site) repeatOrder() { s.mustSend(s.postEvents(s.order())) }

// repeatExpiredOrder expects the order to count again after 24 hours. This also proves that the members have aged.
func (s *site) repeatExpiredOrder() {
	if s.plan.Ages {
		s.sendOrder()
	}
}
