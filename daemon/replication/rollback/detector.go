package rollback

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// saveEvery is how often acknowledgements are saved. New terms and new starts of peers are saved at once.
const saveEvery = 5 * time.Second

// File is where a Detector keeps its records. *datadir.Dir implements it.
type File interface {
	// PeerTerms returns the content that was saved last; nil: none was.
	PeerTerms(maxBytes int64) ([]byte, error)
	SavePeerTerms(content []byte) error
}

// Options configures New. All fields are required.
type Options struct {
	File File
	// EntryTerm returns the term of an entry in this member's log, or false if the log does not have it.
	EntryTerm func(index uint64) (term uint64, ok bool)
	Logger    *slog.Logger
}

// A Detector keeps the Records of one member: it updates them from what peers send, and saves them. Receiving a
// message costs a lock and a comparison, and never waits for the disk.
type Detector struct {
	opts Options

	mu struct {
		sync.Mutex
		records Records
		unsaved bool
	}
	wake chan struct{} // capacity 1: save now
}

// New returns a Detector with the saved records. If the file cannot be read, the Detector starts without any:
// they protect the cluster, but nothing depends on them.
func New(opts Options) *Detector {
	d := &Detector{opts: opts, wake: make(chan struct{}, 1)}
	content, err := opts.File.PeerTerms(maxBytes)
	if err == nil && content != nil {
		d.mu.records, err = Decode("witness", content)
	}
	if err != nil {
		opts.Logger.Error("records about other members are unreadable; starting without them", slog.Any("err", err))
	}
	return d
}

// Run saves the records regularly until ctx ends, and a last time then.
func (d *Detector) Run(ctx context.Context) {
	ticker := time.NewTicker(saveEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			d.Save()
			return
		case <-ticker.C:
		case <-d.wake:
		}
		d.Save()
	}
}

// Save writes the records to the file if they have changed.
func (d *Detector) Save() {
	d.mu.Lock()
	if !d.mu.unsaved {
		d.mu.Unlock()
		return
	}
	content := d.mu.records.Encode()
	d.mu.unsaved = false
	d.mu.Unlock()
	if err := d.opts.File.SavePeerTerms(content); err != nil {
		d.opts.Logger.Warn("records about other members not saved", slog.Any("err", err))
		d.mu.Lock()
		d.mu.unsaved = true
		d.mu.Unlock()
	}
}

// Handshake accepts the handshake of a peer, or returns an *Error if its disk was rolled back.
func (d *Detector) Handshake(h peer.Hello) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.mu.records.Check(h); err != nil {
		return err
	}
	if d.mu.records.Accept(h) {
		d.saveSoon()
	}
	d.mu.unsaved = true
	return nil
}

// Received stores what raft messages of a peer prove about its disk.
func (d *Detector) Received(from ident.MemberID, msgs []*pb.Message) {
	d.mu.Lock()
	was := d.mu.records.Evidence(from)
	now := was
	for _, m := range msgs {
		now = now.received(m)
	}
	if d.mu.records.update(from, now) {
		d.mu.unsaved = true
	}
	d.mu.Unlock()
	if now.Term != was.Term {
		d.saveSoon()
	}
	if now.AckIndex != was.AckIndex && now.AckEntry < now.AckTerm {
		d.findEntry(from, now)
	}
}

// findEntry adds the term of an acknowledged entry, which the acknowledgement itself does not have. It asks the
// leader, whose log has the entry. Once that is the term of the leader itself, it stays the same.
func (d *Detector) findEntry(from ident.MemberID, e Evidence) {
	entry, ok := d.opts.EntryTerm(e.AckIndex)
	if !ok || entry > e.AckTerm {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.records.update(from, d.mu.records.Evidence(from).acknowledged(e.AckTerm, e.AckIndex, entry)) {
		d.mu.unsaved = true
	}
}

// Reported stores how far the log of a peer is durable. Every peer reports that once a second. Leaders do so too,
// because they send no acknowledgements.
func (d *Detector) Reported(from ident.MemberID, positions []peer.GroupPosition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.mu.records.Evidence(from)
	for _, p := range positions {
		e = e.reported(p)
	}
	if d.mu.records.update(from, e) {
		d.mu.unsaved = true
	}
}

// Follow drops the records of members that a roster has removed.
func (d *Detector) Follow(roster membership.Roster) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.mu.records.members, func(id ident.MemberID, _ *record) bool { return roster.Removed(id) })
}

func (d *Detector) saveSoon() { beat.Wake(d.wake) }
