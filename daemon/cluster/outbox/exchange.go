package outbox

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// Snapshot returns all stored operations, as runs. Read-only.
func (b *Box) Snapshot() []command.Outbox {
	b.mu.RLock()
	defer b.mu.RUnlock()
	var runs []command.Outbox
	for _, c := range b.sortedLocked() {
		runs = append(runs, runsOf(c.origin, c.owner, c.ops)...)
	}
	return runs
}

// Merged is the result of a merge, or of a dry run.
type Merged struct {
	Ops    int                 // operations that were neither stored nor delivered before
	Forked []ident.Incarnation // chains that contradict known operations; nothing of them was merged
}

// Merge adds the operations of another member to the stored ones. They are durable when Merge returns. With dry,
// Merge only returns what it would do. If it returns *FullError, *FailedError or ErrClosed, nothing was merged.
// An outbox that has failed or is closed returns an error only if it would have to store something.
func (b *Box) Merge(runs []command.Outbox, dry bool) (Merged, error) {
	b.io.Lock()
	defer b.io.Unlock()
	fresh, out, err := b.novel(runs)
	if err != nil || dry || out.Ops == 0 {
		return out, err
	}
	var write []command.Outbox
	for _, c := range fresh {
		write = append(write, runsOf(c.origin, c.owner, c.ops)...)
	}
	if err := b.write(write); err != nil {
		b.fail(err)
		return Merged{}, &FailedError{Err: err}
	}
	b.mu.Lock()
	now := b.opts.Now()
	for _, f := range fresh {
		// Leave out what was delivered meanwhile.
		ops := after(f.ops, b.mu.delivered[f.origin].Seq)
		if len(ops) == 0 {
			continue
		}
		c := b.chainLocked(f.origin, f.owner)
		if b.publishLocked(c, ops); c.owner != b.opts.Owner {
			c.came = now
		}
	}
	b.mu.Unlock()
	b.metrics.merged.Add(float64(out.Ops))
	b.opts.OnChange()
	return out, nil
}

// novel returns the operations in runs that are not known yet.
func (b *Box) novel(runs []command.Outbox) (fresh []chain, out Merged, err error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	var size int64
	for _, in := range gather(runs) {
		var have []op
		if c, ok := b.mu.chains[in.origin]; ok {
			have = c.ops
		}
		ops, forked := novel(in.origin, have, in.ops, b.mu.delivered[in.origin])
		if forked != nil {
			b.log.Error("outbox chain not merged", slog.Any("err", forked))
			out.Forked = append(out.Forked, in.origin)
			continue
		}
		if len(ops) == 0 {
			continue
		}
		for _, o := range ops {
			size += o.bytes()
		}
		out.Ops += len(ops)
		fresh = append(fresh, chain{origin: in.origin, owner: in.owner, ops: ops})
	}
	if b.mu.err != nil && out.Ops > 0 {
		return nil, Merged{}, b.mu.err
	}
	if limit := 2 * b.opts.MaxBytes; b.mu.bytes+size > limit {
		b.metrics.full.Inc()
		return nil, Merged{}, &FullError{Bytes: b.mu.bytes + size, Limit: limit, RetryAfter: fullRetryAfter}
	}
	return fresh, out, nil
}

// gather combines the runs of each chain, ordered by origin.
func gather(runs []command.Outbox) []*chain {
	at := map[ident.Incarnation]*chain{}
	var all []*chain
	for _, run := range runs {
		c, ok := at[run.Origin]
		if !ok {
			c = &chain{origin: run.Origin, owner: run.Owner}
			at[run.Origin] = c
			all = append(all, c)
		}
		c.ops = append(c.ops, opsOf(run)...)
	}
	slices.SortFunc(all, byOrigin)
	for _, c := range all {
		slices.SortStableFunc(c.ops, bySeq)
	}
	return all
}

// The format of a snapshot sent between members, version 1. Everything is little-endian.
//
//	snapshot | TIDALEXC 8 | version u16 | zero u16 | frame … | end |
//	frame    | length u32, not 0 | crc u32, CRC32C of the write | write: one delivery, as package command has it |
//	end      | 0 u32 | 0 u32 | operations u64: how many there were |
const (
	exchangeMagic   = "TIDALEXC"
	exchangeVersion = 1
)

// WriteSnapshot writes runs to w.
func WriteSnapshot(w io.Writer, runs []command.Outbox) error {
	out := bufio.NewWriter(w)
	b := binary.LittleEndian.AppendUint16([]byte(exchangeMagic), exchangeVersion)
	_, _ = out.Write(append(b, 0, 0)) // out returns write errors again later
	ops := uint64(0)
	for _, run := range runs {
		write := encodeRun(run)
		b = binary.LittleEndian.AppendUint32(b[:0], uint32(len(write)))
		b = binary.LittleEndian.AppendUint32(b, durable.Checksum(write))
		_, _ = out.Write(b)
		_, _ = out.Write(write)
		ops += uint64(len(run.Ops))
	}
	b = append(b[:0], make([]byte, frameHeader)...)
	_, _ = out.Write(binary.LittleEndian.AppendUint64(b, ops))
	return out.Flush()
}

// SnapshotError reports that the data is not a valid snapshot.
type SnapshotError struct{ Detail string }

func (e *SnapshotError) Error() string { return "snapshot of an outbox: " + e.Detail }

// Problem implements api.ClientError.
func (e *SnapshotError) Problem() *api.Problem { return api.BadField("snapshot", "%s", e.Detail) }

// ReadSnapshot reads what WriteSnapshot wrote, up to its end marker, and at most limit bytes. Errors:
// *SnapshotError, those of r.
func ReadSnapshot(r io.Reader, limit int64) ([]command.Outbox, error) {
	bad := func(format string, args ...any) ([]command.Outbox, error) {
		return nil, &SnapshotError{Detail: fmt.Sprintf(format, args...)}
	}
	in := bufio.NewReader(r)
	var header [12]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return nil, cutShort(err)
	}
	if string(header[:8]) != exchangeMagic || header[10] != 0 || header[11] != 0 {
		return bad("it begins with %x", header)
	}
	if version := binary.LittleEndian.Uint16(header[8:]); version != exchangeVersion {
		return bad("version %d, this binary reads %d", version, exchangeVersion)
	}
	var runs []command.Outbox
	var ops uint64
	for size := int64(0); ; {
		var h [frameHeader]byte
		if _, err := io.ReadFull(in, h[:]); err != nil {
			return nil, cutShort(err)
		}
		n, crc := binary.LittleEndian.Uint32(h[:]), binary.LittleEndian.Uint32(h[4:])
		if n == 0 && crc == 0 {
			break
		}
		if size += int64(n); n > maxFrameBytes || size > limit {
			return bad("a frame of %d bytes, limit %d; %d bytes in all, limit %d", n, maxFrameBytes, size, limit)
		}
		write := make([]byte, n)
		if _, err := io.ReadFull(in, write); err != nil {
			return nil, cutShort(err)
		}
		if durable.Checksum(write) != crc {
			return bad("a frame of %d bytes with a wrong checksum", n)
		}
		run, err := command.DecodeOutbox(write)
		if err != nil {
			return bad("%v", err)
		}
		runs, ops = append(runs, run), ops+uint64(len(run.Ops))
	}
	var count [8]byte
	if _, err := io.ReadFull(in, count[:]); err != nil {
		return nil, cutShort(err)
	}
	if n := binary.LittleEndian.Uint64(count[:]); n != ops {
		return bad("it has %d operations and says %d", ops, n)
	}
	return runs, nil
}

func cutShort(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &SnapshotError{Detail: "it is cut short"}
	}
	return err
}

// SnapshotLimit returns the largest size in bytes of a valid snapshot of an outbox with this MaxBytes.
func (b *Box) SnapshotLimit() int64 { return 2 * b.opts.MaxBytes }
