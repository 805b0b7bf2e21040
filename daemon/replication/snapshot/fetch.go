package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Source is a member from which artifacts are fetched.
type Source interface {
	// Open requests an artifact and returns the response. If an artifact is needed, the stream is not nil and must
	// be closed; it ends with ctx.
	Open(ctx context.Context, r Request) (Header, Stream, error)
}

// Stream returns the chunks of an artifact, in order.
type Stream interface {
	// Next returns io.EOF after the last chunk.
	Next() (Chunk, error)
	Close()
}

// Request asks for an artifact of a group.
type Request struct {
	Group ident.GroupID
	// From is the next entry that the consumer needs. Unless Always is set, an artifact is needed only if the
	// source's log no longer has that entry.
	From   uint64
	Always bool
	// Least is the lowest index that the artifact may have, or 0: see the barrier in DESIGN.md.
	Least uint64
	// Have is the artifact that was received up to Resume; zero: none.
	Have   ID
	Resume Cursor
	// Room is the most bytes that the consumer can store, including those that it has received; 0: unknown. Fetch sets it.
	Room uint64
}

// Header is the response to a Request.
type Header struct {
	Needed bool
	Term   uint64 // of the source; the same in every chunk
	// Manifest is encoded; nil if no artifact is needed. From is the position of the first chunk.
	Manifest []byte
	From     Cursor
	// LogFrom is the first log entry that shards need; 0: there are no shards. A log that replaces the consumer's log must
	// reach back to it.
	LogFrom uint64
	// TooLarge is the size of an artifact that exceeds Request.Room. If it is not 0, there is no manifest and there are no chunks.
	TooLarge uint64
}

// Cursor is a position in an artifact: the index of a file in the manifest, and an offset in it.
type Cursor struct {
	File   int
	Offset int64
}

// Chunk is a piece of a file.
type Chunk struct {
	Cursor
	Data []byte
	Sum  uint32 // durable.Checksum of Data
	Term uint64 // of the source
}

// FetcherOptions configures NewFetcher. Fields without a comment are required.
type FetcherOptions struct {
	FS      vfs.FS
	Dir     func(id string) string // directory for the artifact with this id while it is fetched; its parent exists
	Cluster ident.ClusterID
	Group   ident.GroupID // 0 is a valid group
	// Prove returns an error unless the state in dir is the one that the manifest describes. No process has it
	// open, and it is not durable yet. nil: no check.
	Prove func(dir string, m *Manifest) error
	// Reserve returns the free space that an artifact must leave on the disk for other uses. nil: none.
	Reserve func() uint64
	// Foreground uses no other goroutines, so that file operations have a fixed order.
	Foreground bool
}

// Fetcher fetches one artifact, in one or more attempts. It is owned by one goroutine; only Progress may be called
// from others.
type Fetcher struct {
	opts FetcherOptions
	in   *incoming // nil: nothing received yet

	arrived, total atomic.Int64
}

// incoming is a partly received artifact.
//
// Invariant: everything before next is written, and the checksum of every complete file before it is correct.
// Between two attempts all complete files are also durable.
type incoming struct {
	id       ID
	manifest *Manifest
	dir      string
	next     Cursor
	whole    int64          // total bytes of the files before next
	file     *landing       // next.File, open for writing; nil: not created yet
	hash     *blake3.Hasher // of its first next.Offset bytes
	done     bool           // the whole artifact is verified and durable
}

// NewFetcher returns a fetcher that has fetched nothing.
func NewFetcher(o FetcherOptions) *Fetcher { return &Fetcher{opts: o} }

// Progress returns how many bytes were received, and the total; 0 and 0 before the manifest was received.
func (f *Fetcher) Progress() (arrived, total int64) { return f.arrived.Load(), f.total.Load() }

// Artifact is the result of Fetch: verified, durable, and not installed yet.
type Artifact struct {
	ID       ID
	Term     uint64 // of the source when the transfer began
	Manifest *Manifest
	LogFrom  uint64 // see Header
}

// Fetch requests an artifact from src and receives it. It returns nil and no error if the source's log has the
// needed entries. After an error Fetch may be called again, with any source: received data is kept, and is not
// sent again if the source still has the same artifact. Fetch runs at a low priority.
func (f *Fetcher) Fetch(ctx context.Context, src Source, r Request) (a *Artifact, err error) {
	beat.Nice(func() { a, err = f.fetch(ctx, src, r) })
	return a, err
}

func (f *Fetcher) fetch(ctx context.Context, src Source, r Request) (*Artifact, error) {
	if in := f.in; in != nil {
		r.Have, r.Resume = in.id, in.next
	}
	room, err := f.measure()
	if err != nil {
		return nil, err
	}
	r.Room = room.forArtifact()

	h, stream, err := src.Open(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("ask for an artifact of group %s: %w", r.Group, err)
	}
	if stream != nil {
		defer stream.Close()
	}
	if !h.Needed {
		return nil, nil
	}
	if h.TooLarge > 0 { // The received part can no longer be completed, and would only take up space.
		return nil, errors.Join(&NoRoomError{Need: h.TooLarge + room.reserve, Free: room.free}, f.Discard())
	}
	if err := f.begin(h, r, room); err != nil {
		return nil, err
	}
	disk := newWriteback(f.opts.Foreground)
	err = f.receive(stream, h.Term, disk)
	if err == nil {
		err = f.prove() // while the disk writes
	}
	if failed := disk.wait(); failed != nil { // after a failed write or sync no received file can be trusted
		id := f.in.id
		return nil, errors.Join(fmt.Errorf("write artifact %s of group %s: %w", id, r.Group, failed), f.Discard())
	}
	if err == nil {
		err = f.in.finish(f.opts.FS)
	}
	if errors.As(err, new(*ProofError)) {
		return nil, errors.Join(err, f.Discard())
	}
	if err != nil {
		return nil, fmt.Errorf("fetch artifact %s of group %s: %w", f.in.id, r.Group, err)
	}
	return &Artifact{ID: f.in.id, Term: h.Term, Manifest: f.in.manifest, LogFrom: h.LogFrom}, nil
}

// Needed asks src whether an artifact is needed, without receiving it.
func Needed(ctx context.Context, src Source, r Request) (bool, error) {
	h, stream, err := src.Open(ctx, r)
	if err != nil {
		return false, fmt.Errorf("ask whether an artifact of group %s is needed: %w", r.Group, err)
	}
	if stream != nil {
		stream.Close()
	}
	return h.Needed, nil
}

// begin validates the manifest and creates the directory, unless the transfer of the same artifact continues.
func (f *Fetcher) begin(h Header, r Request, room room) error {
	m, err := DecodeManifest(h.Manifest)
	if err != nil {
		return err
	}
	id := idOf(h.Manifest)
	if in := f.in; in != nil && in.id == id && h.From == in.next {
		return nil
	}
	if h.From != (Cursor{}) {
		return &ManifestError{fmt.Sprintf("artifact %s is sent from file %d, offset %d", id, h.From.File, h.From.Offset)}
	}
	switch at := m.Position.Applied; {
	case m.Cluster != f.opts.Cluster || m.Group != f.opts.Group:
		return &ManifestError{fmt.Sprintf("it is of group %s in cluster %s, expected group %s in %s", m.Group, m.Cluster, f.opts.Group, f.opts.Cluster)}
	case at.Index < r.Least:
		return &BehindError{Want: r.Least, Have: at.Index}
	}
	if err := f.Discard(); err != nil {
		return err
	}
	if err := room.check(m); err != nil {
		return err
	}
	dir := f.opts.Dir(id.String())
	if err := f.opts.FS.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	if err := durable.MkdirAll(f.opts.FS, dir, 0o700); err != nil {
		return err
	}
	f.in = &incoming{id: id, manifest: m, dir: dir}
	f.arrived.Store(0)
	f.total.Store(m.Bytes())
	return nil
}

// receive receives chunks until the artifact is complete. The files given to disk may not be durable yet.
func (f *Fetcher) receive(stream Stream, term uint64, disk *writeback) error {
	in := f.in
	for {
		if err := in.skipEmpty(f.opts.FS, disk); err != nil {
			return err
		}
		if in.next.File == len(in.manifest.Files) {
			return nil
		}
		if in.next.Offset == 0 { // other writers may have used up space meanwhile
			room, err := f.measure()
			if err == nil {
				err = room.check(in.manifest)
			}
			if err != nil {
				return err
			}
		}
		c, err := stream.Next()
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("it ends in file %d, offset %d: %w", in.next.File, in.next.Offset, io.ErrUnexpectedEOF)
		}
		if err != nil {
			return err
		}
		err = in.take(f.opts.FS, c, term, disk)
		f.arrived.Store(in.whole + in.next.Offset)
		if err != nil {
			return err
		}
	}
}

// skipEmpty creates the empty files that come next: no chunks are sent for them.
func (in *incoming) skipEmpty(fs vfs.FS, disk *writeback) error {
	for in.next.File < len(in.manifest.Files) && in.next.Offset == 0 && in.manifest.Files[in.next.File].Bytes == 0 {
		if err := in.create(fs); err != nil {
			return err
		}
		if err := in.endFile(disk); err != nil {
			return err
		}
	}
	return nil
}

// take validates one chunk, which must be the next one, and writes it.
func (in *incoming) take(fs vfs.FS, c Chunk, term uint64, disk *writeback) error {
	file := in.manifest.Files[in.next.File]
	refuse := func(format string, args ...any) error {
		return &TransferError{Source: in.manifest.Source, File: file.Name, Detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case c.Term != term:
		return refuse("a chunk of term %d, the stream began in term %d", c.Term, term)
	case c.Cursor != in.next:
		return refuse("a chunk for file %d, offset %d, expected file %d, offset %d", c.File, c.Offset, in.next.File, in.next.Offset)
	case len(c.Data) == 0 || int64(len(c.Data)) > file.Bytes-c.Offset:
		return refuse("a chunk of %d bytes at offset %d of %d", len(c.Data), c.Offset, file.Bytes)
	case durable.Checksum(c.Data) != c.Sum:
		return refuse("checksum %08x at offset %d, expected %08x", durable.Checksum(c.Data), c.Offset, c.Sum)
	}
	if in.file == nil {
		if err := in.create(fs); err != nil {
			return err
		}
	}
	_, _ = in.hash.Write(c.Data) // never fails; hash before the write, which may modify the data
	if _, err := in.file.Write(c.Data); err != nil {
		in.spoiled()
		return fmt.Errorf("write %d bytes of %s: %w", len(c.Data), file.Name, err)
	}
	if err := disk.wrote(in.file, len(c.Data)); err != nil {
		return err
	}
	if in.next.Offset += int64(len(c.Data)); in.next.Offset == file.Bytes {
		return in.endFile(disk)
	}
	return nil
}

// create creates the next file.
func (in *incoming) create(fs vfs.FS) error {
	file, err := fs.Create(fs.PathJoin(in.dir, in.manifest.Files[in.next.File].Name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	in.file, in.hash = &landing{File: file}, blake3.New()
	return nil
}

// spoiled restarts the current file from its beginning, because its content is unknown.
func (in *incoming) spoiled() {
	if in.file != nil {
		in.file.abandon()
	}
	in.file, in.next.Offset = nil, 0
}

// endFile verifies a completely written file, and hands it to disk to be made durable.
func (in *incoming) endFile(disk *writeback) error {
	file := in.manifest.Files[in.next.File]
	if sum := [sumBytes]byte(in.hash.Sum(nil)); sum != file.Sum {
		in.spoiled()
		return &TransferError{Source: in.manifest.Source, File: file.Name, Detail: fmt.Sprintf("BLAKE3 %x, expected %x", sum, file.Sum)}
	}
	landed := in.file
	in.file = nil
	if err := disk.end(landed); err != nil {
		in.spoiled()
		return fmt.Errorf("sync and close %s: %w", file.Name, err)
	}
	in.next = Cursor{File: in.next.File + 1}
	in.whole += file.Bytes
	return nil
}

// prove verifies the state in a completely received artifact.
func (f *Fetcher) prove() error {
	if f.in.done || f.opts.Prove == nil {
		return nil
	}
	if err := f.opts.Prove(f.in.dir, f.in.manifest); err != nil {
		return &ProofError{Source: f.in.manifest.Source, Artifact: f.in.id, Err: err}
	}
	return nil
}

// finish makes the file names durable.
func (in *incoming) finish(fs vfs.FS) error {
	if in.done {
		return nil
	}
	if err := durable.SyncDir(fs, in.dir); err != nil {
		return err
	}
	in.done = true
	return nil
}

// Discard removes all received data. The Fetcher can then be used again.
func (f *Fetcher) Discard() error {
	if f.in == nil {
		return nil
	}
	if f.in.file != nil {
		f.in.file.abandon()
	}
	dir := f.in.dir
	f.in = nil
	f.arrived.Store(0)
	f.total.Store(0)
	if err := f.opts.FS.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	return nil
}
