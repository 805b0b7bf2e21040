// Package datadir reads and writes the data directory of a member, and decides at the start whether the member may
// use it. It holds the lock, the member's identity (`member`), its term and vote (`votes`), and the name of the
// current log and state.
//
//	<data-dir>/        may be a mount root: nothing renames it; mode 0700
//	  LOCK             held while the process runs
//	  member           identity, see member.go
//	  votes            term and vote of every group, see votes.go
//	  witness          terms and votes that peers reported, see peerterms.go
//	  operations       results of operations that it ran, see operations.go
//	  awaited          the cluster that called this member while it had no data, see identity.go
//	  events, events.old, events.checkpoint   the incident timeline, see package history
//	  outbox/          writes that are not in the log yet, see package outbox
//	  shards/          copies of shards, see package copies
//	  groups/0/
//	    marker.current.*         names the current generation, see group.go
//	    log-000001/  state-000001/
//	    reseed                   exists while a reseed is pending, see reseed.go
//	    incoming-<id>/           an artifact that is being fetched, see install.go
//	    kept-<name>/             replaced data that an operator may want to look at
//	    artifacts/               artifacts for other members
//
// Guarantees:
//   - Identity and votes survive a crash at any point. Neither is part of a generation, so installing an artifact
//     cannot replace or lose them.
//   - A required file that is missing, damaged or copied from another directory is an error. The member never starts
//     as if it were new: without its old vote it could vote twice in a term.
//   - A refused directory is not changed, except that a LOCK file may be created in one that belongs to a member.
//   - After a failed write to `member`, every later write to it and to `votes` returns the same error. A failed write
//     to any other file affects only that file.
//
// Start with Open.
package datadir

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	lockName    = "LOCK"
	memberName  = "member"
	votesName   = "votes"
	witnessName = "witness"
	groupsName  = "groups"
	outboxName  = "outbox"
	shardsName  = "shards"

	dirPerm = 0o700
)

// The files of package history. Earlier releases ignore them.
const (
	EventsName     = "events"
	OldEventsName  = "events.old"
	CheckpointName = "events.checkpoint"
)

// ErrClosed is returned by every write after Close.
var ErrClosed = errors.New("data directory closed")

// Options configures Open.
type Options struct {
	Path string // required; absolute where FS has no working directory
	// Name is the member's name, at most 255 bytes. Required. A directory belongs to one name for life.
	Name string
	// Cluster is the only cluster to which the directory may belong; zero: any.
	Cluster ident.ClusterID

	FS     vfs.FS    // nil: the operating system's
	Rand   io.Reader // nil: the operating system's; the incarnation is drawn from it
	Logger *slog.Logger
	// FileID identifies a file, to detect that the directory was copied. nil: inode number and birth time where FS is
	// backed by real files; elsewhere copies are detected only if FS is an Identifier.
	FileID func(path string) (FileID, error)
}

func (o Options) withDefaults() (Options, error) {
	if o.Path == "" {
		return o, errors.New("datadir: Path is required")
	}
	if o.Name == "" || len(o.Name) > maxNameBytes {
		return o, fmt.Errorf("datadir: Name has %d bytes, expected 1 to %d", len(o.Name), maxNameBytes)
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Rand == nil {
		o.Rand = rand.Reader
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if fs, ok := o.FS.(Identifier); ok && o.FileID == nil {
		o.FileID = fs.FileID
	}
	if o.FileID == nil {
		o.FileID = func(path string) (FileID, error) { return statFile(o.FS, path) }
	}
	return o, nil
}

// Dir is an open data directory. Its methods may be called from anywhere.
type Dir struct {
	opts Options
	path paths
	lock io.Closer

	// write is held while `member` or `votes` changes. Lock order: write -> mu.
	write struct {
		sync.Mutex
		votes  vfs.File // open for writing; nil: the last write failed, so the next one makes a new file
		failed error    // of the first write to `member` that failed, or ErrClosed
	}

	small sync.Mutex // held by replace

	// mu is never held over I/O.
	mu struct {
		sync.RWMutex
		member Member
		votes  votes
	}
}

// paths names the files of a directory.
type paths struct {
	fs   vfs.FS
	root string
}

func (p paths) of(elem ...string) string {
	return p.fs.PathJoin(append([]string{p.root}, elem...)...)
}

func (p paths) group(g ident.GroupID) string { return p.of(groupsName, g.String()) }

// Open locks the directory, checks everything in it, and then raises the boot epoch. If the directory is missing or
// empty, Open creates it, with an incarnation and without a member id.
//
// Open refuses a directory with *NoDirectoryError, *ForeignError, *LockedError, *WrongNameError, *WrongClusterError,
// *CopiedError, *LostGroupError, *durable.CorruptError or *durable.VersionError. It writes back what it has read before anything
// relies on it: after a failed sync the page cache can hold data that is not on the disk.
func Open(o Options) (*Dir, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	d := &Dir{opts: o, path: paths{fs: o.FS, root: o.Path}}
	if _, err := existing(o.FS, o.Path); err != nil {
		return nil, err
	}
	if err := durable.MkdirAll(o.FS, o.Path, dirPerm); err != nil {
		return nil, err
	}
	if err := refuseForeign(o.FS, o.Path); err != nil {
		return nil, err
	}
	if d.lock, err = lock(o.FS, d.path.of(lockName)); err != nil {
		return nil, err
	}
	if err := d.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", o.Path, err), d.lock.Close())
	}
	return d, nil
}

// Check reports whether the directory names a cluster: its member belongs to one, or has seeds to ask. An error is one
// with which Open would refuse the directory. Check changes nothing, and does not look whether another process
// uses the directory.
func Check(o Options) (namesCluster bool, err error) {
	if o, err = o.withDefaults(); err != nil {
		return false, err
	}
	if there, err := existing(o.FS, o.Path); err != nil || !there {
		return false, err
	}
	if err := refuseForeign(o.FS, o.Path); err != nil {
		return false, err
	}
	d := &Dir{opts: o, path: paths{fs: o.FS, root: o.Path}}
	f, _, err := d.judge()

	// A running member writes its votes in place, so a read beside that write can be torn. Only damage that stays is real.
	const rereads, pause = 5, 20 * time.Millisecond
	for i := 0; i < rereads && errors.As(err, new(*durable.CorruptError)); i++ {
		beat.Sleep(context.Background(), pause)
		f, _, err = d.judge()
	}
	return f.member.ID != 0 || len(d.Seeds()) > 0, err
}

// judge looks at the directory and decides what to do with it. It changes nothing.
func (d *Dir) judge() (found, verdict, error) {
	f, err := d.look()
	var what verdict
	if err == nil {
		what, err = decide(d.opts.Name, f)
	}
	if has, asked := f.member.Cluster, d.opts.Cluster; err == nil && has != asked && !has.IsZero() && !asked.IsZero() {
		err = &WrongClusterError{Cluster: has, Asked: asked}
	}
	return f, what, withWayOn(d.opts.Name, err)
}

func (d *Dir) open() error {
	f, what, err := d.judge()
	if err != nil {
		return err
	}
	member, votes := f.member, f.votes
	if what == create {
		if member.Incarnation, err = ident.MakeIncarnation(d.opts.Rand); err != nil {
			return err
		}
		member.Name = d.opts.Name
		votes = makeVotes(member.Incarnation)
	}
	for _, g := range member.Groups {
		if err := durable.SyncDir(d.opts.FS, d.path.group(g)); err != nil {
			return err
		}
	}
	// votes goes first: the directory exists once member does.
	if err := d.replaceVotes(votes); err != nil {
		return err
	}
	member.BootEpoch++
	if err := d.writeMember(&member); err != nil {
		return errors.Join(err, d.closeVotes())
	}
	d.mu.member, d.mu.votes = member, votes
	d.opts.Logger.Info("data directory opened",
		slog.String("path", d.opts.Path),
		slog.Any("node", member.ID),
		slog.Any("cluster", member.Cluster),
		slog.String("incarnation", member.Incarnation.String()),
		slog.Uint64("boot", member.BootEpoch))
	return nil
}

// writeMember replaces the file, after putting the new file's identity into m.
func (d *Dir) writeMember(m *Member) error {
	return durable.WriteFileFunc(d.opts.FS, d.path.of(memberName), func(temp string) ([]byte, error) {
		id, err := d.opts.FileID(temp)
		if err != nil {
			return nil, fmt.Errorf("identify %s: %w", temp, err)
		}
		m.File = id
		return m.encode(), nil
	})
}

// replaceVotes writes a new file of votes and leaves it open for writing.
func (d *Dir) replaceVotes(v votes) error {
	path := d.path.of(votesName)
	if err := durable.WriteFile(d.opts.FS, path, v.encode()); err != nil {
		return err
	}
	f, err := d.opts.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("open votes for writing: %w", err)
	}
	d.write.votes = f
	return nil
}

func (d *Dir) closeVotes() error {
	f := d.write.votes
	if d.write.votes = nil; f == nil {
		return nil
	}
	return f.Close()
}

// replace replaces a small file that neither identity nor votes depend on. After an error the file has its old
// content or the new one, and the caller may try again.
func (d *Dir) replace(name string, content []byte) error {
	d.small.Lock()
	defer d.small.Unlock()
	return durable.WriteFile(d.opts.FS, d.path.of(name), content)
}

// Close lets go of the lock. A second Close is ErrClosed.
func (d *Dir) Close() error {
	d.write.Lock()
	defer d.write.Unlock()
	if errors.Is(d.write.failed, ErrClosed) {
		return ErrClosed
	}
	d.write.failed = ErrClosed
	return errors.Join(d.closeVotes(), d.lock.Close())
}

// CheckPresent returns an error if the directory has been deleted, emptied or moved since it was opened.
func (d *Dir) CheckPresent() error {
	if _, err := d.opts.FS.Stat(d.path.of(memberName)); err != nil {
		return fmt.Errorf("check that the data directory still exists: %w", err)
	}
	return nil
}

// OutboxDir is where the outbox of this member is; it may not be there.
func (d *Dir) OutboxDir() string { return d.path.of(outboxName) }

// ShardsDir is where the copies of shards are; it may not be there.
func (d *Dir) ShardsDir() string { return d.path.of(shardsName) }

// ShardsDirOf is Dir.ShardsDir for the data directory at path, which another process may have open.
func ShardsDirOf(fs vfs.FS, path string) string { return paths{fs: fs, root: path}.of(shardsName) }

// Member returns the identity as it is on the disk. Its slices are read-only.
func (d *Dir) Member() Member {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.mu.member
}

// Admit stores durably that this member belongs to cluster as id. genesis is the encoded genesis record of the
// cluster. Repeating the call changes nothing. A member that belongs to a cluster cannot be admitted to another. It
// can get a new id in the same cluster as long as it never had a group: until then no peer has received anything from
// the old id.
func (d *Dir) Admit(cluster ident.ClusterID, id ident.MemberID, genesis []byte) error {
	if id == 0 || cluster.IsZero() || len(genesis) > maxGenesisBytes {
		return fmt.Errorf("admit member %s to cluster %s with %d bytes of genesis: out of range", id, cluster, len(genesis))
	}
	return d.changeMember(func(m *Member) (bool, error) {
		if m.ID == id && m.Cluster == cluster {
			return false, nil
		}
		if m.ID != 0 && (m.Cluster != cluster || len(m.Groups) > 0) {
			return false, fmt.Errorf("admit member %s to cluster %s: it is member %s of cluster %s already", id, cluster, m.ID, m.Cluster)
		}
		m.Cluster, m.ID, m.Genesis = cluster, id, slices.Clone(genesis)
		return true, nil
	})
}

// AddGroup stores that this member has group g, which must have a generation. If the group is missing later, the disk
// has lost it; before this call, it can be created again. Adding a group twice changes nothing.
func (d *Dir) AddGroup(g ident.GroupID) error {
	if _, err := d.Group(g).read(); err != nil {
		return fmt.Errorf("add group %s: %w", g, err)
	}
	return d.changeMember(func(m *Member) (bool, error) {
		at, ok := slices.BinarySearch(m.Groups, g)
		switch {
		case ok:
			return false, nil
		case m.ID == 0:
			return false, fmt.Errorf("add group %s: the member belongs to no cluster", g)
		case len(m.Groups) == maxGroups:
			return false, fmt.Errorf("add group %s: a member has at most %d", g, maxGroups)
		}
		m.Groups = slices.Insert(m.Groups, at, g)
		return true, nil
	})
}

// changeMember makes durable what change did to a copy of the identity, if it returns true.
func (d *Dir) changeMember(change func(*Member) (bool, error)) error {
	d.write.Lock()
	defer d.write.Unlock()
	if d.write.failed != nil {
		return d.write.failed
	}
	m := d.Member().clone()
	if changed, err := change(&m); err != nil || !changed {
		return err
	}
	if err := d.writeMember(&m); err != nil {
		d.write.failed = err
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.member = m
	return nil
}

// Vote returns the newest term and vote stored for group g; zero if there is none.
func (d *Dir) Vote(g ident.GroupID) Vote {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.mu.votes.of(g)
}

// SetVote stores a term and vote with one sync. The caller must not send any message that depends on them before
// SetVote returns nil. SetVote refuses a lower term, and a different vote in the same term. Storing the same vote
// again costs nothing.
//
// After an error the vote is not given. Since the content of the file on the disk is then unknown, the next call
// writes a new file, even for the same vote.
func (d *Dir) SetVote(g ident.GroupID, v Vote) error {
	d.write.Lock()
	defer d.write.Unlock()
	if d.write.failed != nil {
		return d.write.failed
	}
	if d.Member().ID == 0 {
		return fmt.Errorf("vote in group %s: the member belongs to no cluster", g)
	}
	d.mu.RLock()
	next, err := d.mu.votes.with(g, v)
	same := err == nil && d.mu.votes.of(g) == v
	d.mu.RUnlock()
	if err != nil || same && d.write.votes != nil {
		return err
	}
	if d.write.votes == nil {
		err = d.replaceVotes(next)
	} else if err = next.write(d.write.votes); err != nil {
		err = errors.Join(err, d.closeVotes())
	}
	if err != nil {
		return fmt.Errorf("write votes of %s: %w", d.opts.Path, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.votes = next
	return nil
}

// FileID distinguishes a file from its copies. It is zero where the file system cannot do so.
type FileID struct {
	Inode uint64
	// Birth is when the inode was created, in Unix nanoseconds; 0 where the file system does not say.
	Birth int64
	// Device is only shown to people: it can change when the machine restarts.
	Device uint64
}

// Identifier is a file system without real files that can still distinguish a file from its copies.
type Identifier interface {
	FileID(path string) (FileID, error)
}

// same reports whether the file recorded as f can be the file that is now there.
func (f FileID) same(now FileID) bool {
	if f.Inode == 0 {
		return true // not known when it was written
	}
	births := f.Birth == now.Birth || f.Birth == 0 || now.Birth == 0
	return f.Inode == now.Inode && births
}

func (f FileID) String() string {
	return fmt.Sprintf("inode %d created %d on device %d", f.Inode, f.Birth, f.Device)
}

// statFile identifies the file at path. Zero for a file that is not backed by a real one.
func statFile(fs vfs.FS, path string) (FileID, error) {
	f, err := fs.Open(path)
	if err != nil {
		return FileID{}, fmt.Errorf("open %s: %w", path, err)
	}
	defer f.Close() // nothing was written
	if f.Fd() == vfs.InvalidFd {
		return FileID{}, nil
	}
	return statDescriptor(int(f.Fd()), path)
}
