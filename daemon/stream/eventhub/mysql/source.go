package mysql

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// longestPause is the longest one between two attempts to read MySQL.
const longestPause = 30 * time.Second

// Options configures New. All are required, except Verify and TimeZone.
type Options struct {
	Addr, Database, User string
	// Password is called for every connection, as the password may be replaced.
	Password func() (string, error)
	// Verify requires TLS with a certificate that it accepts. If it is nil, TLS is used if the server offers it, with any certificate.
	Verify *Verify
	// TimeZone is that of created_at, if the column is a DATETIME; nil: the zone of the server.
	TimeZone *time.Location

	Kubernetes string        // the clusters of this Kubernetes cluster are copied
	Poll       time.Duration // how often new events are read
	Scan       time.Duration // how often all clusters are compared

	Hub eventhub.Options // of the hub into which the clusters are copied
}

// Source copies the clusters in MySQL into the hub, while this member leads.
type Source struct {
	opts    Options
	db      *database
	metrics *metrics

	term   uint64  // of reader
	reader *reader // nil: this member does not lead, or could not begin
	// checked is false after an error, because the tables may have changed, or the address may lead to another server.
	checked bool

	ledSince time.Time // zero: this member does not lead
	progress atomic.Pointer[progress]
}

// New makes a source, which connects when it runs. The caller closes it.
func New(o Options) (*Source, error) {
	db, err := open(o)
	if err != nil {
		return nil, err
	}
	return &Source{opts: o, db: db, metrics: newMetrics(o.Hub.Metrics, o.Poll)}, nil
}

// Close ends the connections. Run must have returned, if it was called.
func (s *Source) Close() error { return s.db.pool.Close() }

// Run copies until ctx ends.
func (s *Source) Run(ctx context.Context) {
	defer s.lead(0)
	pause, failed := s.opts.Poll, ""
	for {
		wait, err := s.round(ctx)
		s.publish(err)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			if err.Error() != failed {
				failed = err.Error()
				s.opts.Hub.Logger.Warn("the event hub cannot copy clusters from MySQL", slog.String("addr", s.opts.Addr), slog.Any("err", err))
			}
			wait, pause = pause, min(2*pause, longestPause)
		case failed != "":
			s.opts.Hub.Logger.Info("the event hub copies clusters from MySQL again", slog.String("addr", s.opts.Addr))
			pause, failed = s.opts.Poll, ""
		}
		if !beat.Sleep(ctx, wait) {
			return
		}
	}
}

// lead ends the reader of an earlier term.
func (s *Source) lead(term uint64) {
	if s.term == term {
		return
	}
	if s.reader != nil {
		s.reader.abort()
		s.reader = nil
	}
	s.term, s.ledSince = term, time.Time{}
	if term != 0 {
		s.ledSince = s.opts.Hub.Now()
	}
	s.publish(nil)
}

// round does what is due, and returns how long nothing else is.
func (s *Source) round(ctx context.Context) (_ time.Duration, err error) {
	defer func() { s.checked, err = err == nil, explain(err, &s.opts) }()
	if s.lead(s.opts.Hub.Term()); s.term == 0 {
		return s.opts.Poll, nil
	}
	if s.reader == nil || !s.checked {
		if err := s.db.check(ctx); err != nil {
			return 0, err
		}
	}
	if s.reader == nil {
		if err := s.opts.Hub.Activate(ctx); err != nil {
			return 0, err
		}
		s.reader = newReader(s.db, &s.opts, s.metrics)
	}
	return s.reader.step(ctx)
}
