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
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

// recordFile, in the member's configuration directory, stores the restoration.Record.
const recordFile = "restore.json"

// ErrNoCertificate is returned by Service.Check if neither the host nor the bundle has a certificate for the member.
var ErrNoCertificate = errors.New("the member has no certificate")

// Service controls the host's member.
type Service interface {
	Status(ctx context.Context) restoration.Status
	// Check returns an error if the member could not be started with the bundle in archive.
	Check(ctx context.Context, archive []byte) (warnings []string, _ error)
	// Stop stops the member, which stays stopped after a reboot.
	Stop(ctx context.Context) error
	// Start ensures that the member is running, also after a reboot. If archive is not nil, it first installs that bundle,
	// with all of its members declared. It never gives the member permission to create an empty cluster.
	Start(ctx context.Context, archive []byte) (warnings []string, _ error)
	// Await waits for a short while until the member is ready. It fails if the member exits.
	Await(ctx context.Context) error
}

// Backups reads backup stores, as the functions of package staging do.
type Backups interface {
	Locate(ctx context.Context, source string, identity []string) (_ staging.Point, warnings []string, _ error)
	Voters(ctx context.Context, store string, identity []string) map[string]string
	Copy(ctx context.Context, store string, identity []string, p staging.Point, dir string) (warnings []string, _ error)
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
		if err == nil {
			response.Voters = h.Backups.Voters(ctx, request.Plan.Store, request.Identity)
		}
	case restoration.Check:
		return h.check(ctx, request)
	case restoration.Copy:
		response.Warnings, err = h.copyBackup(ctx, request)
	case restoration.Send:
		response.Pieces, err = readPieces(ctx, h.Disk.copy(), request.From, maxSendBytes)
	case restoration.Receive:
		err = h.receive(ctx, request)
	case restoration.Await:
		exited := h.Service.Await(ctx)
		return h.locked(ctx, func(record restoration.Record) ([]string, error) {
			return nil, h.afterAwait(ctx, record, request, exited)
		})
	default:
		return h.locked(ctx, func(record restoration.Record) ([]string, error) { return h.change(ctx, record, step, request) })
	}
	return response, err
}

// change carries out a step that depends on the record.
func (h Host) change(ctx context.Context, record restoration.Record, step restoration.Step, request restoration.Request) (warnings []string, _ error) {
	switch step {
	case restoration.Inspect:
		return nil, nil
	case restoration.Discard:
		return nil, h.discard(ctx, record, request)
	}

	// This is a compare-and-swap, so two operators cannot both get all hosts.
	isOwn := record.Plan.ID == request.Plan.ID
	mayTakeOver := record.Plan.ID == request.Former && (step == restoration.Empty || step == restoration.PutBack)
	if !isOwn && !mayTakeOver {
		return nil, errOvertaken
	}

	switch step {
	case restoration.Empty:
		return nil, h.empty(ctx, record, request)
	case restoration.Stage:
		return nil, h.stage(ctx, record)
	case restoration.Start:
		return h.start(ctx, record, request)
	case restoration.PutBack:
		return h.putBack(ctx, record, request)
	case restoration.Finish:
		record.Finished = true
		return nil, h.store(record)
	}
	return nil, fmt.Errorf("unknown step %q", step)
}

var errOvertaken = errors.New("another operator's restore has reached this host in the meantime")

// locked calls do with the host's record, which nobody else changes meanwhile, and then reports on the host. The lock is
// needed even with a single operator, because a step keeps running after the command that began it has been killed.
func (h Host) locked(ctx context.Context, do func(restoration.Record) (warnings []string, _ error)) (response restoration.Response, _ error) {
	lock, err := lockDir(ctx, h.Dir)
	if err != nil {
		return response, err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	record, err := h.load()
	if err != nil {
		return response, err
	}
	response.Warnings, err = do(record)
	if err != nil {
		return response, err
	}

	response.Report, err = h.report(ctx)
	return response, err
}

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

func (h Host) store(record restoration.Record) error {
	text, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return err
	}
	return bundle.WriteFile(filepath.Join(h.Dir, recordFile), append(text, '\n'), 0o600, bundle.NoGroup)
}
