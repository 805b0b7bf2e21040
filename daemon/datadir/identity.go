package datadir

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// awaitedName is the file that holds the id of the cluster that contacted this member while it had no data.
const awaitedName = "awaited"

func awaitedFormat() durable.Format { return durable.Format{Magic: "tidalAWT", Version: 1} }

// Awaited returns the cluster that SetAwaited stored, or zero if there is none or the file cannot be read.
func (d *Dir) Awaited() (id ident.ClusterID) {
	content, _, _ := maybeRead(d.path, awaitedName, durable.EnvelopeBytes+int64(len(id)))
	if b, err := awaitedFormat().Decode(awaitedName, content); err == nil {
		copy(id[:], b)
	}
	return id
}

// SetAwaited durably records that a member of cluster id has contacted this member. It is safe to retry.
func (d *Dir) SetAwaited(id ident.ClusterID) error {
	return d.replace(awaitedName, awaitedFormat().Encode(id[:]))
}

// PermitsNewCluster reports whether an operator has put api.NewClusterFile into the directory.
func (d *Dir) PermitsNewCluster() bool {
	_, err := d.opts.FS.Stat(d.path.of(api.NewClusterFile))
	return err == nil
}

// RestoreID returns the text of api.RestoreIDFile, or an empty string if it cannot be read.
func (d *Dir) RestoreID() string {
	const maxBytes = 128
	text, _ := durable.ReadFile(d.opts.FS, d.path.of(api.RestoreIDFile), maxBytes)
	return strings.TrimSpace(string(text))
}

// DropPermission removes api.NewClusterFile.
func (d *Dir) DropPermission() error { return d.opts.FS.Remove(d.path.of(api.NewClusterFile)) }

// Since returns when the directory first received data, in Unix milliseconds, or 0 if unknown. It uses the
// modification time of the groups directory, which only changes at that point.
func (d *Dir) Since() int64 {
	info, err := d.opts.FS.Stat(d.path.of(groupsName))
	if err != nil {
		return 0
	}
	return max(info.ModTime().UnixMilli(), 0)
}

// WrongClusterError means that the directory does not belong to the configured cluster.
type WrongClusterError struct{ Cluster, Asked ident.ClusterID }

func (e *WrongClusterError) Error() string {
	return fmt.Sprintf("it belongs to cluster %s, but cluster_id is %s: correct the setting, or move the directory away", e.Cluster, e.Asked)
}

// Adopt marks a copied data directory as the original, so that Open no longer rejects it with a *CopiedError.
// Options.Name is not required. It returns os.ErrNotExist if the directory never belonged to a member, and
// can fail for any other reason that Open can.
//
// The boot epoch is unchanged, so peers can still detect a copy that is older than the original.
func Adopt(o Options) (err error) {
	x, err := Examine(o.FS, o.Path)
	if err != nil || !x.Named {
		return errors.Join(append(x.Problems, err)...)
	}
	o.Name = x.Member.Name
	o, err = o.withDefaults()
	if err != nil {
		return err
	}
	d := &Dir{opts: o, path: paths{fs: o.FS, root: o.Path}}
	d.lock, err = lock(o.FS, d.path.of(lockName))
	if err != nil {
		return err
	}
	defer closing.Into(&err, d.lock)
	f, err := d.look()
	if err != nil {
		return err
	}
	f.member.File = f.file
	if _, err := decide(o.Name, f); err != nil {
		return err
	}
	return d.writeMember(&f.member)
}
