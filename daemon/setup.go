package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// setup describes the settings and credentials that this member is running with.
func (d *Daemon) setup() api.Setup {
	s := auth.Describe(d.tls, d.peerKeys, d.apiKeys)
	s.Settings = d.opts.Config.Settings()
	return s
}

// checkRestart reports whether this member could restart: it rereads the configuration and secrets, and opens
// new connections to its peers. It changes nothing, and only returns an error if ctx is cancelled.
func (d *Daemon) checkRestart(ctx context.Context, cluster *status.Cluster) (*api.RestartCheck, error) {
	check := &api.RestartCheck{Connections: d.connectAgain(ctx, cluster)}

	// A read from a hung disk cannot be canceled, so only one request reads at a time.
	select {
	case d.readingFiles <- struct{}{}:
		defer func() { <-d.readingFiles }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	check.Edition = editionBeside(d.opts.Config.File)

	next, err := d.readFiles()
	if err != nil {
		check.Problems = strings.Split(err.Error(), "\n")
		return check, nil
	}
	check.Setup = new(next.setup())
	return check, nil
}

// editionBeside returns the edition of the bundle that installed the given topology file, or "" if it is
// unknown.
func editionBeside(file string) string {
	if file == "" {
		return ""
	}

	var manifest struct {
		Edition string `json:"edition"`
	}
	text, err := keyfile.Read(filepath.Join(filepath.Dir(file), api.ManifestFile), keyfile.MaxBytes)
	if err != nil || json.Unmarshal(text, &manifest) != nil {
		return ""
	}
	return manifest.Edition
}

// readFiles loads the configuration and secrets into a new Daemon, as the next start would, without opening
// its storage or listeners.
func (d *Daemon) readFiles() (_ *Daemon, err error) {
	c := d.opts.Config
	if d.opts.Reload != nil {
		c, err = d.opts.Reload()
		if err != nil {
			return nil, err
		}
	}
	if err := check(c, d.opts.FS, listeners(d.opts.Config)); err != nil {
		return nil, err
	}
	if err := checkRoomToStart(d.opts.FS, c.DataDir); err != nil {
		return nil, err
	}

	next := &Daemon{opts: Options{Config: c}, registry: prometheus.NewRegistry()}
	return next, next.readSecrets()
}

// checkRoomToStart returns an error if the disk that holds dataDir is too full for a start. A running member survives a
// completely full disk, but a starting one must first rewrite its identity and vote files.
func checkRoomToStart(fs vfs.FS, dataDir string) error {
	// The files are tiny, but each takes at least one block.
	const needBytes = 64 << 10

	usage, err := fs.GetDiskUsage(dataDir)
	isKnown := err == nil && usage.TotalBytes > 0
	if isKnown && usage.AvailBytes < needBytes {
		return fmt.Errorf("the disk that holds %s has %d bytes free, and a start needs %d; free some space or enlarge the disk",
			dataDir, usage.AvailBytes, needBytes)
	}
	return nil
}

// connectAgain sends a request to each peer over a new connection, and returns the error messages by member
// name. Existing connections prove nothing about a restart, because they survive an expired certificate, a
// deleted DNS record or a new firewall rule.
func (d *Daemon) connectAgain(ctx context.Context, cluster *status.Cluster) map[string]string {
	others := slices.DeleteFunc(slices.Clone(d.member.Roster().Members), func(m membership.Member) bool {
		return m.Name == d.opts.Config.Name
	})

	// Use a new resolver, because a restarted process has no cached addresses.
	resolver := peer.NewResolver(d.opts.LookupHost)
	defer resolver.Close()
	lookUp(ctx, resolver, others)

	client := newClient(d, resolver.Resolve)
	defer client.Close()
	errs := cluster.Each(ctx, others, func(ctx context.Context, _ int, m membership.Member) error {
		_, err := proxy.Ask[struct{}](ctx, client, m.GRPCAddr, proxy.Get("/cluster/status/local"))
		return err
	})

	results := map[string]string{}
	for i, m := range others {
		results[m.Name] = ""
		if errs[i] != nil {
			results[m.Name] = errs[i].Error()
		}
	}
	return results
}

// lookUp primes resolver with the members' addresses, so that a slow DNS server does not use up the
// connection timeout. It spends at most half of the time remaining in ctx.
func lookUp(ctx context.Context, resolver *peer.Resolver, members []membership.Member) {
	if until, ends := ctx.Deadline(); ends {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(until)/2)
		defer cancel()
	}

	var looking sync.WaitGroup
	for _, m := range members {
		host, _, err := net.SplitHostPort(m.GRPCAddr)
		if err == nil && net.ParseIP(host) == nil {
			looking.Go(func() { _, _ = resolver.Resolve(ctx, host) }) // A failure is reported when we connect.
		}
	}
	looking.Wait()
}
