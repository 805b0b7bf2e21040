package auth

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// reloadEvery is how often files are read again, so that a new secret is soon in use. This works on file systems
// without change notifications too.
const reloadEvery = 5 * time.Second

// Reloader keeps what is made of files as they are on the disk: it reads them again and again, and when
// one holds something else, makes a new value of all of them. Where that fails, the old value stays in
// use, a line in the log and a metric say so, and the next change is tried again.
type Reloader struct {
	log     *slog.Logger
	reloads *prometheus.CounterVec // {what}
	stale   *prometheus.GaugeVec   // {what}

	expiry, chainExpiry, chainStart prometheus.Gauge

	mu    sync.Mutex // guards files, and what each of them remembers
	files []*files

	// refused is published apart from mu, which is held while files are read and so for as long as a disk hangs.
	refused atomic.Pointer[[]Refusal]
}

// Refusal is a change of files that could not be put into use.
type Refusal struct {
	What string // api_keys, peer_keys or tls
	Err  error  // names the file and the cause, and has none of its content
}

// Refused returns the changes that the last check could not use. It does not block. The caller must not modify the result.
func (r *Reloader) Refused() []Refusal {
	if refused := r.refused.Load(); refused != nil {
		return *refused
	}
	return nil
}

// files are those that one value is made of.
type files struct {
	what  string
	paths []string
	sum   [sha256.Size]byte // of what they held when they were last read
	make  func() error      // makes the value and puts it into use, or leaves the old one
	// failed: make returned an error, and is called again at each look. A mode or a date can make the same
	// content usable.
	failed bool
}

// NewReloader makes a reloader that watches nothing yet.
func NewReloader(logger *slog.Logger, reg prometheus.Registerer) *Reloader {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	set := metric.Set{Registerer: reg}
	return &Reloader{
		log:     logger,
		reloads: set.Counters("tidal_auth_reloads_total", "Changed files that were reloaded without a restart.", "what"),
		stale:   set.Gauges("tidal_auth_reload_failed", "1 while a changed file cannot be loaded and its previous contents remain in use.", "what"),
		expiry:  set.Gauge("tidal_auth_certificate_expiry_timestamp_seconds", "When the certificate in use expires; 0 without one."),

		chainExpiry: set.Gauge("tidal_auth_chain_expiry_timestamp_seconds", "Earliest expiry time of the certificate in use and its issuers; 0 without a certificate."),
		chainStart:  set.Gauge("tidal_auth_chain_start_timestamp_seconds", "When the first certificate in the chain to expire became valid; 0 without a certificate, or if a CA expires no later than the member's certificate."),
	}
}

// watch makes the value for the first time and then whenever the files change.
func (r *Reloader) watch(what string, paths []string, make func() error) error {
	f := &files{what: what, paths: paths, make: make}
	f.sum = f.read() // before make: a change in between is seen by the next look
	if err := make(); err != nil {
		return err
	}
	r.reloads.WithLabelValues(what)
	r.stale.WithLabelValues(what).Set(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = append(r.files, f)
	return nil
}

// read sums up what the files hold and their modes, or why they cannot be read.
func (f *files) read() [sha256.Size]byte {
	h := sha256.New()
	for _, path := range f.paths {
		b, err := os.ReadFile(path)
		if err != nil {
			b = []byte(err.Error())
		}
		if info, err := os.Stat(path); err == nil { // A mode alone can make a file unusable.
			b = append(b, info.Mode().String()...)
		}
		one := sha256.Sum256(b)
		_, _ = h.Write(one[:]) // a hash does not fail
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// Check looks at every file now.
func (r *Reloader) Check() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var refused []Refusal
	for _, f := range r.files {
		sum := f.read()
		changed := sum != f.sum
		if !changed && !f.failed {
			continue
		}
		f.sum = sum
		err := f.make()
		if f.failed = err != nil; f.failed {
			refused = append(refused, Refusal{f.what, err})
			r.stale.WithLabelValues(f.what).Set(1)
			if changed {
				r.log.Error("changed file is not used, the old one stays in use", slog.String("what", f.what), slog.Any("err", err))
			}
			continue
		}
		r.stale.WithLabelValues(f.what).Set(0)
		r.reloads.WithLabelValues(f.what).Inc()
		r.log.Info("changed file is in use", slog.String("what", f.what))
	}
	r.refused.Store(&refused)
}

// Run looks again and again until ctx ends.
func (r *Reloader) Run(ctx context.Context) {
	for range beat.New().Ticks(ctx, reloadEvery) {
		r.Check()
	}
}

// KeySet is a Keys that follows its file.
type KeySet struct{ now atomic.Pointer[Keys] }

// Find returns the key with this secret, of those in use now.
func (s *KeySet) Find(secret string) (Principal, bool) { return s.now.Load().Find(secret) }

// Verify is Keys.Verify with the keys in use now.
func (s *KeySet) Verify(token string) (Principal, api.Scope, error) {
	return s.now.Load().Verify(token)
}

// Bare returns the lines of the file in use that contain only a key. A nil KeySet has none.
func (s *KeySet) Bare() []int {
	if s == nil {
		return nil
	}
	return s.now.Load().Bare()
}

// Keys is LoadKeys, and follows the file from then on. It logs a warning about keys without roles.
func (r *Reloader) Keys(path, fromEnv string) (*KeySet, error) {
	s := &KeySet{}
	load := func() error {
		k, err := LoadKeys(path, fromEnv)
		if err != nil {
			return err
		}
		if lines := k.Bare(); len(lines) > 0 {
			r.log.Warn("API keys without a name and roles permit everything", slog.String("file", path), slog.Any("lines", lines), slog.String("want", keyFileForm))
		}
		k.keepUses(s.now.Load())
		k.keepReplaced(s.now.Load(), time.Now())
		k.indexOthers()
		s.now.Store(k)
		return nil
	}
	switch {
	case path != "":
		return s, r.watch("api_keys", []string{path}, load)
	case fromEnv != "":
		return s, load()
	}
	return nil, nil
}
