// Package onhost carries out the steps of a cluster restore on one host.
package onhost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

// recordFile, in the member's configuration directory, stores the restoration.Record.
const recordFile = "restore.json"

// Service controls the host's member.
type Service interface {
	Status(ctx context.Context) restoration.Status
	// Check returns an error if the member could not be restored with the bundle in archive.
	Check(ctx context.Context, archive []byte) (warnings []string, _ error)
	// Stop stops the member, which stays stopped after a reboot.
	Stop(ctx context.Context) error
	// Create installs the bundle in archive, and starts the member with permission to bootstrap.
	Create(ctx context.Context, archive []byte) (warnings []string, _ error)
	// Start ensures that the member is running.
	Start(ctx context.Context) error
	// Await waits for a short while until the member is ready. It fails if the member exits.
	Await(ctx context.Context) (restoration.Status, error)
	// HoldShards lets the named non-voter hold shard replicas.
	HoldShards(ctx context.Context, member string) error
}

// Backups reads backup stores.
type Backups interface {
	Locate(ctx context.Context, source string, identity []string) (_ restoration.Point, warnings []string, _ error)
	// Copy copies source to an unencrypted store in dir.
	Copy(ctx context.Context, source string, identity []string, dir string) error
	// Verify returns an error unless the store in dir has intact files for p.
	Verify(ctx context.Context, dir string, p restoration.Point) error
}

// Host is the machine on which this process runs. All fields are required.
type Host struct {
	// Dir is the member's configuration directory.
	Dir string
	// User and Group are the ids with which the member runs.
	User, Group int

	Disk    Disk
	Service Service
	Backups Backups
}

// Do carries out one step.
func (h Host) Do(ctx context.Context, step restoration.Step, request restoration.Request) (response restoration.Response, err error) {
	// These steps can take long, so they do not hold the record's lock.
	switch step {
	case restoration.Locate:
		response.Point, response.Warnings, err = h.Backups.Locate(ctx, request.Source, request.Identity)
	case restoration.Check:
		response.Warnings, err = h.check(ctx, request)
	case restoration.Copy:
		err = h.copyBackup(ctx, request)
	case restoration.Send:
		response.Pieces, err = readPieces(ctx, h.Disk.copyOf(request.Plan), request.From, maxSendBytes)
	case restoration.Receive:
		err = receive(ctx, h.Disk.copyOf(request.Plan), request.Pieces)
	case restoration.Await:
		response.Status, err = h.Service.Await(ctx)
	case restoration.Conclude:
		err = h.conclude(ctx, request)
	case restoration.Withdraw:
		err = h.withdraw(ctx)
	default:
		return h.doLocked(ctx, step, request)
	}
	return response, err
}

// withRecord calls use with the host's record, which nobody else changes meanwhile. The lock is needed even with a single
// operator, because a step keeps running on the host after the command that began it has been killed.
func (h Host) withRecord(ctx context.Context, use func(restoration.Record) error) error {
	lock, err := lockDir(ctx, h.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	record, err := h.load()
	if err != nil {
		return err
	}
	return use(record)
}

// doLocked carries out a step that depends on the record.
func (h Host) doLocked(ctx context.Context, step restoration.Step, request restoration.Request) (response restoration.Response, err error) {
	err = h.withRecord(ctx, func(record restoration.Record) (err error) {
		response, err = h.doWith(ctx, record, step, request)
		return err
	})
	return response, err
}

func (h Host) doWith(ctx context.Context, record restoration.Record, step restoration.Step, request restoration.Request) (response restoration.Response, err error) {
	switch {
	case step == restoration.Inspect:
		response.Report = h.inspect(ctx, record)
	case step == restoration.Stop:
		response.Record, err = h.stop(ctx, record, request)
	case step == restoration.Discard:
		err = h.discard(ctx, record, request)
	case record.Plan.ID != request.Plan.ID:
		err = errOvertaken
	case step == restoration.Start:
		response.Warnings, err = h.start(ctx, record, request)
	case step == restoration.Tidy:
		err = h.tidy(ctx, record, request)
	case step == restoration.Finish:
		err = h.advance(&record, restoration.Finished)
	default:
		err = fmt.Errorf("unknown step %q; upgrade Tidal on this host", step)
	}
	return response, err
}

var errOvertaken = errors.New("another restore has begun on this host in the meantime")

// lockDir acquires an exclusive lock on dir, waiting until ctx ends. A free lock is acquired even after that, so that an
// interrupted step can still record its result.
func lockDir(ctx context.Context, dir string) (io.Closer, error) {
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	for {
		locked, err := filelock.Wait(lock, time.Second)
		if locked {
			return lock, nil
		}
		if err != nil || ctx.Err() != nil {
			return nil, errors.Join(err, context.Cause(ctx))
		}
	}
}

// load returns the host's record, which is zero if it has never been restored.
func (h Host) load() (record restoration.Record, _ error) {
	path := filepath.Join(h.Dir, recordFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return record, nil
	}
	if err != nil {
		return record, err
	}

	if err := json.Unmarshal(text, &record); err != nil {
		return record, fmt.Errorf("%s is corrupt; move it away: %w", path, err)
	}
	return record, nil
}

// advance durably stores record with phase, unless it has already reached that phase.
func (h Host) advance(record *restoration.Record, phase restoration.Phase) error {
	if record.Phase >= phase {
		return nil
	}

	record.Phase = phase
	return h.store(*record)
}

func (h Host) store(record restoration.Record) error {
	text, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return err
	}
	return bundle.WriteFile(filepath.Join(h.Dir, recordFile), append(text, '\n'), 0o600, bundle.NoGroup)
}
