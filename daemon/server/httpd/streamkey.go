package httpd

import (
	"io"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// errScopeChanged ends a stream that runs on another member, which only has the scope that the key had when the stream
// was opened. It is retryable, and the new stream has the current scope.
var errScopeChanged = api.NewError(api.CodeNotReady, "the collections of the API key or of the change feed have changed: connect again")

// streamKey follows the API key of a stream, whose collections can change while the stream is open. It is safe for
// concurrent use.
type streamKey struct {
	authorize func() (auth.Principal, error)

	mu   sync.Mutex
	last auth.Principal
}

// current returns the key as this member's key file has it now. It returns an error once the key may no longer use the
// route, or has lost a collection: its client would not notice that it no longer receives those changes.
func (k *streamKey) current() (auth.Principal, error) {
	k.mu.Lock()
	defer k.mu.Unlock()

	key, err := k.authorize()
	if err != nil {
		return key, err
	}
	if !key.MayUseAll(k.last.Collections) {
		return key, outOfScope(key, "continue a stream that was opened with a wider scope")
	}

	k.last = key
	return key, nil
}

// currentKey returns r's API key with the collections that it has now. Only a limited key's own stream can gain any.
func (r *request) currentKey() (auth.Principal, error) {
	if r.streamKey == nil || !r.key.Limited() {
		return r.key, nil
	}
	return r.streamKey.current()
}

// checkCollection returns an error if r's API key may not use the named collection now.
func (r *request) checkCollection(name string) error {
	if r.key.MayUse(name) { // If it was taken away, the stream is about to end.
		return nil
	}

	key, err := r.currentKey()
	if err != nil {
		return err
	}
	return checkCollection(key, name)
}

// unchangedScope reads one direction of a stream that this member relays for r. It fails as soon as r's key no longer
// has the collections with which the stream was opened.
type unchangedScope struct {
	from io.Reader
	r    *request
	// changed, if set, is called with the error before Read returns it.
	changed func(error)
}

func (u unchangedScope) Read(p []byte) (int, error) {
	n, readErr := u.from.Read(p)

	// Checking after the read ensures that nothing from after the change is passed on.
	key, err := u.r.currentKey()
	if err == nil && !slices.Equal(key.Collections, u.r.key.Collections) {
		err = errScopeChanged
	}
	if err == nil {
		return n, readErr
	}

	if u.changed != nil {
		u.changed(err)
	}
	return 0, err
}
