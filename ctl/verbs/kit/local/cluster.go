package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/supervise"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// StartWithin is the startup timeout for an empty local cluster or a single member.
const StartWithin = time.Minute

// membersStarting describes the wait for a local cluster in progress messages.
const membersStarting = "the temporary members on this machine to start"

// Spec describes a Cluster.
type Spec struct {
	Env       func(string) string
	Members   int // voters, 1 to 7; 0 means 3
	NonVoters int
	// Backup, if not nil, provides the initial data.
	Backup *Backup
	// Key, if not empty, is an API key that the members require, so that other local users cannot read the data.
	Key string
	// Secure gives the members TLS and an API key; see Cluster.Credentials.
	Secure bool
	// DefaultTimeouts uses the production election timeout instead of the short one that tidald dev uses.
	DefaultTimeouts bool
	// ShortLog makes the members compact their logs after a few writes.
	ShortLog bool
	// Supervise restarts members that exit other than through an Action, as tidald dev does.
	Supervise bool
}

// Cluster is a temporary cluster on this machine. Its members are child processes that can be killed, paused,
// wiped and degraded. Its exported methods are safe for concurrent use.
//
// Data directories are deleted through root, a directory that the Cluster created itself, so a symbolic link
// cannot make it delete other data.
type Cluster struct {
	scratch *scratch
	root    *os.Root
	secure  bool
	key     string         // see Spec.Key
	probes  http.Transport // for /readyz

	life    context.Context // cancelled by Stop
	end     context.CancelFunc
	helpers sync.WaitGroup // goroutines that exit when life is cancelled

	mu         sync.Mutex // held while a fault is being applied
	members    []*clusterMember
	ports      []portBlock
	sicknesses []sickness
	tendErr    error // tend's most recent error, reported by Repair
}

// clusterMember is a member with its current process.
type clusterMember struct {
	api.DevMember
	httpAddr string             // DevMember.HTTP without its scheme
	flags    []string           // extra flags for tidald serve
	process  *supervise.Process // nil if the member was killed
	paused   bool

	starver faults.Starver
	crashed bool      // killed by a crash loop, which will restart it
	loopDue time.Time // when the crash loop next kills or starts the member
}

// StartCluster starts a cluster in a new directory under $TMPDIR and waits until all members are ready. On
// error, it cleans up all processes and files.
func StartCluster(ctx context.Context, spec Spec) (*Cluster, error) {
	if _, err := staging.FindTidald(); err != nil { // Fail before starting a long download.
		return nil, err
	}
	s, err := newScratch(spec.Env("TMPDIR"), "tidal-local-")
	if err != nil {
		return nil, fmt.Errorf("make a directory in $TMPDIR: %w", err)
	}
	c := &Cluster{scratch: s, secure: spec.Secure, key: spec.Key}
	c.life, c.end = context.WithCancel(context.WithoutCancel(ctx))
	if err := c.begin(ctx, spec); err != nil {
		c.Stop()
		return nil, err
	}
	c.helpers.Go(c.tend)
	if spec.Supervise {
		c.helpers.Go(c.restartExited)
	}
	return c, nil
}

func (c *Cluster) begin(ctx context.Context, spec Spec) (err error) {
	c.root, err = os.OpenRoot(c.scratch.dir)
	if err != nil {
		return err
	}

	var restore []string
	within := StartWithin
	if b := spec.Backup; b != nil {
		dir, err := b.plainDir(ctx, filepath.Join(c.scratch.dir, "store"), spec.Env)
		if err != nil {
			return err
		}
		restore = []string{"--restore", dir.Path + "@" + b.Target.String()}
		within = cmp.Or(b.Within, RestoreWithin)
	}

	ctx, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("timed out after %s", within))
	defer cancel()
	if err := c.startVoters(ctx, spec, restore); err != nil {
		return err
	}

	joins := []string{"--non-voter"}
	for _, m := range c.members {
		joins = append(joins, "--seed", m.HTTP)
	}
	for i := range spec.NonVoters {
		name := "reader-" + strconv.Itoa(i+1)
		if _, err := c.Add(ctx, name, joins...); err != nil {
			return err
		}
		if err := c.AwaitReady(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// startVoters bootstraps the cluster and waits until it is ready. flags apply only to this first start.
func (c *Cluster) startVoters(ctx context.Context, spec Spec, flags []string) error {
	names := runbooks.Local{Members: spec.Members}.Names()
	base, err := c.reserve(len(names))
	if err != nil {
		return err
	}
	for i, name := range names {
		c.addMember(name, base+2*i)
	}
	if err := c.configure(spec); err != nil {
		return fmt.Errorf("configure the members: %w", err)
	}

	for _, m := range c.members {
		if err := c.spawn(m, flags...); err != nil {
			return err
		}
	}

	end := waits.Begin(ctx, membersStarting)
	defer end()

	// If any member exits, the others may never become ready.
	ended := func(m *clusterMember) bool { return !m.runs() }
	for _, m := range c.members {
		err := Poll(ctx, func() bool { return slices.ContainsFunc(c.members, ended) || isReady(ctx, &c.probes, m.HTTP) })
		if i := slices.IndexFunc(c.members, ended); i >= 0 {
			return exitError(c.members[i].Name, c.members[i].process)
		}
		if err != nil {
			return fmt.Errorf("%s is not ready: %w", m.Name, err)
		}
	}
	return nil
}

// reserve reserves ports for the given number of members and returns the base port. They stay reserved until
// Stop.
func (c *Cluster) reserve(members int) (base int, err error) {
	block, err := reservePorts(2 * members)
	if err != nil {
		return 0, err
	}
	c.ports = append(c.ports, block)
	return block.base, nil
}

// addMember adds a member with the two ports after base, and does not start it.
func (c *Cluster) addMember(name string, base int) *clusterMember {
	scheme := "http://"
	if c.secure {
		scheme = "https://"
	}

	m := &clusterMember{httpAddr: "127.0.0.1:" + strconv.Itoa(base+1)}
	m.DevMember = api.DevMember{Name: name, HTTP: scheme + m.httpAddr, GRPC: "127.0.0.1:" + strconv.Itoa(base+2), Dir: c.file(name)}
	c.members = append(c.members, m)
	return m
}

// Add starts another tidald on free ports and returns its URL once it is listening. flags control how it
// joins.
func (c *Cluster) Add(ctx context.Context, name string, flags ...string) (url string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	base, err := c.reserve(1)
	if err != nil {
		return "", err
	}
	m := c.addMember(name, base)
	m.flags = append([]string{"--advertise-http", m.httpAddr, "--advertise-grpc", m.GRPC}, flags...)
	return m.HTTP, c.start(ctx, m)
}

// Members returns the initial voters, then the non-voters, then any members added later. A killed member has
// PID 0.
func (c *Cluster) Members() (all []api.DevMember) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.members {
		described := m.DevMember
		described.PID = 0
		if m.process != nil {
			described.PID = m.process.PID()
		}
		all = append(all, described)
	}
	return all
}

// Endpoints returns the members' URLs, which do not change across faults.
func (c *Cluster) Endpoints() (urls []string) {
	for _, m := range c.Members() {
		urls = append(urls, m.HTTP)
	}
	return urls
}

// AwaitReady waits until the named member's /readyz responds with 200. It returns an error if the process
// exits first.
func (c *Cluster) AwaitReady(ctx context.Context, name string) error {
	c.mu.Lock()
	m, err := c.member(name)
	if err != nil {
		c.mu.Unlock()
		return err
	}
	p := m.process
	c.mu.Unlock()
	if p == nil {
		return errors.New(name + " was killed")
	}
	if err := Poll(ctx, func() bool { return p.HasExited() || isReady(ctx, &c.probes, m.HTTP) }); err != nil {
		return fmt.Errorf("%s is not ready: %w", name, err)
	}
	if p.HasExited() {
		return exitError(name, p)
	}
	return nil
}

// member returns the named member, or a *cmderr.NotFoundError.
func (c *Cluster) member(name string) (*clusterMember, error) {
	var names []string
	for _, m := range c.members {
		names = append(names, m.Name)
	}
	if i := slices.Index(names, name); i >= 0 {
		return c.members[i], nil
	}
	return nil, &cmderr.NotFoundError{Kind: "local member", Name: name, Nearest: api.Nearest(name, names)}
}

// Stop kills all members and removes their data.
func (c *Cluster) Stop() {
	c.end()
	c.helpers.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.members {
		_ = m.kill() // If SIGKILL fails, there is nothing else to try.
	}
	for _, block := range c.ports {
		block.release()
	}
	if c.root != nil {
		_ = c.root.Close()
	}
	c.scratch.remove()
}
