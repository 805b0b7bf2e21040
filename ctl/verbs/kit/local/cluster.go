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

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/waits"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// StartWithin bounds the start of a local cluster without data, and that of one member.
const StartWithin = time.Minute

// Spec describes a Cluster.
type Spec struct {
	Env       func(string) string
	Members   int // voters, 1 to 7; 0 means 3
	NonVoters int
	// Backup has the data to begin with; nil: none. Its Env and Key are not used.
	Backup *Backup
	// Secure gives the members TLS and an API key; see Cluster.Credentials.
	Secure bool
	// DefaultTimeouts keeps the election timeout of production. Otherwise it is as short as under tidald dev.
	DefaultTimeouts bool
	// ShortLog makes the members compact their logs after a few writes.
	ShortLog bool
	// Supervise starts a member again whose process has ended without an Action, as tidald dev does.
	Supervise bool
}

// Cluster is a cluster on this machine whose members can be killed, paused, emptied and made sick. They are children of this
// process. Its exported methods are safe for concurrent use.
//
// It deletes only through root, a directory that it has created itself, so no symbolic link can lead it to other data.
type Cluster struct {
	scratch *scratch
	root    *os.Root
	secure  bool
	probes  http.Transport // for /readyz

	life    context.Context // ends with Stop
	end     context.CancelFunc
	helpers sync.WaitGroup // the goroutines that end with life

	mu         sync.Mutex // held during a whole fault
	members    []*clusterMember
	ports      []portBlock
	sicknesses []sickness
	tendErr    error // the last failure of tend, which Repair reports
}

// clusterMember is a member with its current process.
type clusterMember struct {
	api.DevMember
	httpAddr string   // DevMember.HTTP without its scheme
	flags    []string // of tidald serve, beside those that all members have
	process  *process // nil: it was killed
	paused   bool

	starver faults.Starver
	crashed bool      // its crash loop has killed it, and will start it
	loopDue time.Time // of the next kill or start in its crash loop
}

// StartCluster starts a cluster in a new directory in $TMPDIR, and returns when all members are ready. Nothing is left after an
// error. Errors: those of FindTidald and of the store; others say why a member did not start.
func StartCluster(ctx context.Context, spec Spec) (*Cluster, error) {
	if _, err := FindTidald(); err != nil { // before a long download
		return nil, err
	}
	s, err := newScratch(spec.Env("TMPDIR"), "tidal-drill-")
	if err != nil {
		return nil, fmt.Errorf("make a directory in $TMPDIR: %w", err)
	}
	c := &Cluster{scratch: s, secure: spec.Secure}
	c.life, c.end = context.WithCancel(context.WithoutCancel(ctx))
	if err := c.begin(ctx, spec); err != nil {
		c.Stop()
		return nil, err
	}
	c.helpers.Go(c.tend)
	if spec.Supervise {
		c.helpers.Go(c.supervise)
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
		dir, err := b.plainDir(ctx, filepath.Join(c.scratch.dir, "store"))
		if err != nil {
			return err
		}
		restore = []string{"--restore", dir.Path + "@" + b.Target.String()}
		within = cmp.Or(b.Within, RestoreWithin)
	}

	ctx, cancel := context.WithTimeout(ctx, within)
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

// startVoters creates the cluster, with flags for this start alone, and waits until it is ready.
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
		if err := c.start(ctx, m, flags...); err != nil {
			return err
		}
	}

	end := waits.Begin(ctx, membersStarting)
	defer end()

	// One member that has ended can keep all others from becoming ready.
	ended := func(m *clusterMember) bool { return !m.runs() }
	for _, m := range c.members {
		err := Poll(ctx, func() bool { return slices.ContainsFunc(c.members, ended) || isReady(ctx, &c.probes, m.HTTP) })
		if i := slices.IndexFunc(c.members, ended); i >= 0 {
			return c.members[i].ended()
		}
		if err != nil {
			return fmt.Errorf("%s is not ready: %w", m.Name, err)
		}
	}
	return nil
}

// reserve returns the base of the ports for some members. The ports belong to c until Stop.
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

// Add starts one more process of tidald on free ports, with flags that say how it joins. It returns its URL once it listens.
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

// Members returns the voters with which the cluster began, then the non-voters, then those that were added. The PID of one that
// was killed is 0.
func (c *Cluster) Members() (all []api.DevMember) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.members {
		described := m.DevMember
		described.PID = 0
		if m.process != nil {
			described.PID = m.process.Pid
		}
		all = append(all, described)
	}
	return all
}

// Endpoints returns the URLs of the Members. They stay the same after every fault.
func (c *Cluster) Endpoints() (urls []string) {
	for _, m := range c.Members() {
		urls = append(urls, m.HTTP)
	}
	return urls
}

// AwaitReady returns as soon as the /readyz of a member responds with 200, or its process has ended.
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
	if err := Poll(ctx, func() bool { return p.hasEnded() || isReady(ctx, &c.probes, m.HTTP) }); err != nil {
		return fmt.Errorf("%s is not ready: %w", name, err)
	}
	if p.hasEnded() {
		return m.ended()
	}
	return nil
}

// member returns the member of that name. Errors: *ctl.NotFoundError.
func (c *Cluster) member(name string) (*clusterMember, error) {
	var names []string
	for _, m := range c.members {
		names = append(names, m.Name)
	}
	if i := slices.Index(names, name); i >= 0 {
		return c.members[i], nil
	}
	return nil, &ctl.NotFoundError{Kind: "local member", Name: name, Nearest: api.Nearest(name, names)}
}

// Stop ends all members and removes their data.
func (c *Cluster) Stop() {
	c.end()
	c.helpers.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.members {
		_ = m.end(context.Background(), os.Kill) // Nothing is stronger than this signal.
	}
	for _, block := range c.ports {
		block.release()
	}
	if c.root != nil {
		_ = c.root.Close()
	}
	c.scratch.remove()
}
