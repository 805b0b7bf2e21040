package restoration

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// Options configures a restore. Hosts, Source, Store and Note are required.
type Options struct {
	Hosts Hosts
	// Source and Store are as in Plan.
	Source, Store string
	// Identity holds the lines of an age identity file, for an encrypted store.
	Identity []string
	// Without names the members whose hosts are left out.
	Without []string
	// Again is the id of an earlier restore that this one deliberately replaces. Unlike a boolean, it stops
	// matching once the new restore has begun, so the command remains safe to repeat.
	Again string
	// HasLeader is set if the cluster's description comes from its leader, and is therefore current.
	HasLeader bool
	// Timeout limits the wait for the restored members. Zero means no limit.
	Timeout time.Duration

	// Note prints a message.
	Note func(string)
}

// PinsCluster reports whether the topology file in settings has a cluster_id.
func PinsCluster(settings []byte) bool {
	var doc struct {
		ClusterID string `yaml:"cluster_id"`
	}
	return yaml.Unmarshal(settings, &doc) == nil && doc.ClusterID != ""
}

// Restore is one run of the command. It is not safe for concurrent use.
type Restore struct {
	Options
	// Former is the attempt that the run has found on the hosts, and Found is its state.
	Former Plan
	Found  State
	// Plan is the attempt that the run carries out: Former if it continues, and otherwise a new one.
	Plan Plan
	// Members lists the members whose hosts take part in the run.
	Members []bundle.Member
	// Reader names the member whose host reads the store. That is the founder, unless only a non-voter's host can.
	Reader string

	// Stopped is set once a member may have been stopped. ClusterID is set once the cluster is ready.
	Stopped   bool
	ClusterID string

	reports reports
	warned  []string
	// storedVoters is Response.Voters from Reader's host.
	storedVoters map[string]string
}

// Continues reports whether r carries on with an earlier run's attempt. It then moves no data.
func (r *Restore) Continues() bool { return r.Plan.ID == r.Former.ID }

// HasEnded reports whether r repeats a restore that has already served. Run then completes what it can, and returns
// CodeAlreadyRestored, because the operator may be expecting a new restore.
func (r *Restore) HasEnded() bool { return r.Continues() && r.Found == Served }

// Prepare inspects the hosts, and either plans a new attempt or finds the one to continue. It changes nothing.
func Prepare(ctx context.Context, c Cluster, o Options) (*Restore, error) {
	r, c, unready := survey(ctx, c, o)
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}

	repeats := o.repeats(r.Former)
	switch {
	case r.Found == Served && repeats:
		return r, r.resumeEnded(ctx)
	case r.Found.IsUnfinished() && !repeats && o.Again != r.Former.ID:
		return nil, unfinished(r.Former)
	case unready != nil:
		if r.Found.IsUnfinished() {
			r.warn("", []string{"the restore " + r.Former.ID + " is unfinished, and the cluster may be down"})
		}
		return nil, refusal(CodeHostNotReady, unready)
	}

	if err := r.plan(ctx, c); err != nil {
		return nil, err
	}

	// A later point than the founder's would lose fewer writes, so it is worth starting over for.
	switch {
	case r.Found == Restoring && repeats && isSame(r.Plan.Point, r.Former.Point):
		r.Plan = r.Former
		r.Members = r.emptied()
		return r, nil
	case r.Found == Served && o.repeatsAt(r.Former, r.Plan.Point):
		return nil, alreadyRestored(r.Former)
	}

	// A leader knows the members better than the store does, and an unfinished attempt has already settled them.
	if !o.HasLeader && !r.Found.IsUnfinished() {
		if err := checkUnlisted(r.storedVoters, c, r.Without); err != nil {
			return nil, err
		}
	}
	if err := r.reports.checkStrangers(r.Plan); err != nil {
		return nil, err
	}
	return r, r.reports.checkReleases(r.Plan)
}

// Unfinished returns the refusal for an unfinished restore on the members' hosts, or nil if they show none. It changes
// nothing.
func Unfinished(ctx context.Context, hosts Hosts, members []bundle.Member) *RefusedError {
	r := &Restore{Hosts: hosts, Note: func(string) {}, reports: reports{}}
	_ = r.inspect(ctx, members) // A host that cannot be inspected shows no restore.

	if p, state := r.reports.current(); state.IsUnfinished() {
		return unfinished(p)
	}
	return nil
}

// survey inspects the hosts of c. It returns the cluster to restore, and the errors of the hosts that have not responded.
func survey(ctx context.Context, c Cluster, o Options) (*Restore, Cluster, error) {
	r := &Restore{Options: o, reports: reports{}}
	unready := r.inspect(ctx, c.Members)

	// The operator who stopped the old cluster knew its members better than this one's directory does.
	former, state := r.reports.current()
	if !o.HasLeader && state.IsUnfinished() {
		c.Members, c.List = former.Old.Members, former.Old.List
		for _, m := range c.Members {
			if !former.Has(m.Name) && !slices.Contains(r.Without, m.Name) {
				r.Without = append(slices.Clip(r.Without), m.Name)
			}
		}
		unready = r.inspect(ctx, c.Members)
	}

	r.Former, r.Found = r.reports.current()
	r.Stopped = r.Found.IsUnfinished()

	// An attempt removes the setting before it starts any member, and puts it back only at its end.
	wasPinned := r.Former.PinsCluster && !r.reports.isFinished(r.Former)
	c.PinsCluster = c.PinsCluster || wasPinned || r.reports.any(func(report Report) bool { return report.PinsCluster })
	return r, c, unready
}

// inspect selects the members that are not left out, and fetches any of their reports that are missing.
func (r *Restore) inspect(ctx context.Context, members []bundle.Member) error {
	r.Members = slices.DeleteFunc(slices.Clone(members), func(m bundle.Member) bool { return slices.Contains(r.Without, m.Name) })
	unread := r.where(func(m bundle.Member) bool {
		_, read := r.reports[m.Name]
		return !read
	})

	_, err := r.onEach(ctx, unread, Inspect, nil)
	return err
}

// resumeEnded adopts an attempt that has served, unless nothing is left to do for it.
func (r *Restore) resumeEnded(ctx context.Context) error {
	if r.reports.isFinished(r.Former) {
		return alreadyRestored(r.Former)
	}

	// The new roster has a non-voter only once it has joined, so the attempt's own members are inspected too.
	current := Cluster{Members: r.Members}
	absent := slices.DeleteFunc(slices.Clone(r.Former.Members), func(m bundle.Member) bool { return current.Has(m.Name) })
	if unready := r.inspect(ctx, slices.Concat(r.Members, absent)); unready != nil {
		r.warn("", []string{"no step is completed on " + unready.Error()})
	}

	r.Plan = r.Former
	hasLeft := func(m bundle.Member) bool { return !current.Has(m.Name) && r.Report(m).HasData }
	r.Members = slices.DeleteFunc(r.emptied(), hasLeft)
	return context.Cause(ctx)
}

// nextAttempt returns a plan that follows r.Former, and has neither a target nor members yet.
func (r *Restore) nextAttempt() Plan {
	p := Plan{ID: time.Now().UTC().Format("20060102T150405Z") + "-" + randomSuffix(), Serial: r.reports.latest().Serial + 1}
	p.Since = p.Serial
	if r.Found.IsUnfinished() {
		p.Since = r.Former.Since
	}
	return p
}

func randomSuffix() string { return strings.ToLower(rand.Text()[:4]) }

// plan sets r.Plan to a new attempt.
func (r *Restore) plan(ctx context.Context, c Cluster) error {
	list, err := memberlist.Remove([]byte(c.List), r.Without...)
	if err != nil {
		return err
	}

	r.Plan = r.nextAttempt()
	r.Plan.Source, r.Plan.Store = r.Source, r.Store
	r.Plan.Cluster = Cluster{Members: r.Members, List: string(list), PinsCluster: c.PinsCluster}
	r.Plan.Old = c

	voters := r.where(func(m bundle.Member) bool { return r.Plan.Votes(m.Name) })
	if len(voters) == 0 {
		return &RefusedError{Code: CodeNoVoter, Detail: "the new cluster would have no voter"}
	}
	if err := r.locate(ctx, voters); err != nil {
		return err
	}

	r.Plan.Founder = voters[0].Name
	if r.Plan.Votes(r.Reader) {
		r.Plan.Founder = r.Reader
	}
	return nil
}

// locate resolves the target, and chooses the host that reads it. The hosts may disagree, because the store is still growing
// or because each has its own directory at that path, so the newest result wins. Among equals, the first voter does.
func (r *Restore) locate(ctx context.Context, voters []bundle.Member) error {
	responses, err := r.onEach(ctx, r.Members, Locate, func(request *Request) {
		request.Source = r.Source
		request.Identity = r.Identity
	})
	if ctx.Err() != nil {
		return err
	}

	for _, m := range slices.Concat(voters, r.Members) {
		response, found := responses[m.Name]
		if found && (r.Reader == "" || isNewer(response.Point, r.Plan.Point)) {
			r.Reader = m.Name
			r.Plan.Point = response.Point
		}
	}
	if r.Reader != "" {
		r.warn("", responses[r.Reader].Warnings)
		r.storedVoters = responses[r.Reader].Voters
		return nil
	}

	// The founder of an unfinished attempt no longer needs the store.
	if r.Found.IsUnfinished() && r.repeats(r.Former) && r.Plan.Has(r.Former.Founder) {
		r.warn("", []string{"no host can read the store, so the copy on " + r.Former.Founder + " is used: " + err.Error()})
		r.Reader = r.Former.Founder
		r.Plan.Point = r.Former.Point
		return nil
	}
	return refusal(CodeNoBackup, err)
}

// Check returns a *RefusedError unless each host has enough room, and accepts its bundle from files. It changes nothing.
func (r *Restore) Check(ctx context.Context, files Files) error {
	if r.Continues() {
		return nil
	}
	bundles, err := bundlesOf(files, r.Members)
	if err != nil {
		return err
	}

	responses, err := r.onEach(ctx, r.Members, Check, func(request *Request) {
		request.Bundle = bundles[request.Member]
		request.Copies = request.Member == r.Reader || request.Member == r.Plan.Founder
	})
	if err != nil {
		return refusal(CodeHostNotReady, err)
	}

	uncertified := HostsError{}
	for name, response := range responses {
		if response.LacksCertificate {
			uncertified[name] = errors.New("its host has no valid certificate, and none can be issued without the CA's key")
		}
	}
	if len(uncertified) > 0 {
		return refusal(CodeNoCertificate, uncertified)
	}
	return nil
}

// Repetition returns the *RefusedError for a run that repeats a restore which has ended, and otherwise nil.
func (r *Restore) Repetition() error {
	if !r.HasEnded() {
		return nil
	}
	return alreadyRestored(r.Plan)
}

// Report returns what m's host last reported.
func (r *Restore) Report(m bundle.Member) Report { return r.reports[m.Name] }

// OldData returns the directory to which the restore has moved the old cluster's data on m's host, or an empty string.
func (r *Restore) OldData(m bundle.Member) string {
	report := r.Report(m)
	isOwn := report.Record.Plan.ID == r.Plan.ID || report.Record.IsPartOf(r.Plan)
	if isOwn && slices.Contains(report.Asides, report.Record.OldData) {
		return report.Record.OldData
	}
	return ""
}

// EarlierData returns the other directories on m's host to which restores have moved data.
func (r *Restore) EarlierData(m bundle.Member) []string {
	return slices.DeleteFunc(slices.Clone(r.Report(m).Asides), func(dir string) bool { return dir == r.OldData(m) })
}

// emptied returns the members whose data directories belong to r.Plan. Any other has been replaced or put back since.
func (r *Restore) emptied() []bundle.Member {
	return r.where(func(m bundle.Member) bool { return r.Report(m).IsEmptiedBy(r.Plan) })
}

func (r *Restore) where(keep func(bundle.Member) bool) []bundle.Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m bundle.Member) bool { return !keep(m) })
}

func (r *Restore) named(name string) []bundle.Member {
	return r.where(func(m bundle.Member) bool { return m.Name == name })
}
