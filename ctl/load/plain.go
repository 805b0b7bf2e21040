package load

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// fallBack loads a source into a cluster that cannot store its position. Signals get idempotency keys instead.
func (s *sender) fallBack(ctx context.Context, source string) error {
	s.result.Source = ""
	warning := "a member runs an earlier release, so the cluster cannot record how much of this input is loaded; "
	key := signalKeys(s.job.Collection, source)
	if s.job.Again {
		key = signalKeys(s.job.Collection, rand.Text())
	}
	if s.job.Feed { // change feed lines cannot have keys
		key, warning = withoutMantissas, warning+"after a failure, signals may count twice, and items with almost equal scores may change places"
	} else {
		warning += "signals get idempotency keys instead, of which it stores 1,000,000 for 12 hours: a later retry counts them again"
	}
	if s.job.Warn != nil {
		s.job.Warn(warning)
	}
	return s.sendPlain(ctx, key)
}

// keyer adapts a line for a cluster that cannot store positions, usually by adding an idempotency key. place
// identifies the line within its source.
type keyer func(place string, text []byte) []byte

// signalKeys returns a keyer for signals that have no key. Other records can be applied twice without harm.
func signalKeys(collection, source string) keyer {
	return func(place string, text []byte) []byte {
		var fields map[string]json.RawMessage
		if json.Unmarshal(text, &fields) != nil || string(fields["kind"]) != `"`+api.KindSignal+`"` || fields["key"] != nil {
			return text
		}
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", collection, source, place, text))
		return fmt.Appendf(nil, `{"key":"%x",%s`, sum[:16], text[bytes.IndexByte(text, '{')+1:])
	}
}

// mantissaField matches api.Total.Mantissa. Within a string, its quotes would be escaped.
var mantissaField = regexp.MustCompile(`,\s*"mantissa"\s*:\s*"[0-9a-f]*"`)

// withoutMantissas is the keyer for change feed lines. It strips the mantissa from totals, because earlier
// releases reject that field.
func withoutMantissas(_ string, text []byte) []byte {
	var line struct{ Kind string }
	if !bytes.Contains(text, []byte(`"mantissa"`)) || json.Unmarshal(text, &line) != nil || line.Kind != api.KindTotals {
		return text
	}
	return mantissaField.ReplaceAll(text, nil)
}

// sendPlain sends the parts to POST /ingest, one at a time to preserve their order. key may be nil.
func (s *sender) sendPlain(ctx context.Context, key keyer) error {
	query := s.query()
	query.Set("ack", api.AckQuorum)
	for {
		if err := s.await(ctx); err != nil || len(s.queue) == 0 {
			return err
		}
		p := s.cut(0)
		body, began := s.keyed(p, key), time.Now()
		request, cancel := context.WithTimeout(ctx, s.pace.timeout())
		ack, failure := s.client.SendLines(request, query, body)
		cancel()
		s.adapt(p, response{ack, failure, time.Since(began)})

		sent := len(p.lines)
		n := int(min(ack.Acked, uint64(sent)))
		if i := slices.IndexFunc(ack.Refused, func(r api.LineRefusal) bool { return r.Code == api.CodeTooManyKeys }); i >= 0 && key != nil {
			return api.NewProblem(api.CodeTooManyKeys, ack.Refused[i].Detail+"; upgrade all members to load more signals exactly once")
		}
		if n > 0 {
			if err := s.settle(p, n, 0, ack); err != nil {
				return err
			}
		}
		p.from.Lines, p.lines = p.from.Lines+uint64(n), p.lines[n:]
		switch {
		case len(p.lines) == 0:
			s.queue = s.queue[1:]
		case failure == nil:
			return fmt.Errorf("the cluster has acknowledged only %d of %d lines", n, sent)
		default:
			if err := s.retry.Pause(ctx, failure); err != nil {
				return err
			}
		}
	}
}

// keyed returns the lines of p as they are sent.
func (s *sender) keyed(p *part, key keyer) (body []byte) {
	if key == nil {
		return p.body(len(p.lines))
	}
	for i := range p.lines {
		l := p.line(i)
		place := fmt.Sprint(p.from.Lines + uint64(i))
		if s.job.From != nil { // a seekable source's line numbers restart at 0 in every run
			place = l.Cursor
		}
		body = append(append(body, key(place, l.Text)...), '\n')
	}
	return body
}
