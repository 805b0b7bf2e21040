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
	// Timeout limits the wait for the restored members. Zero means no limit.
	Timeout time.Duration

	// Note prints a message.
	Note func(string)
}

// Cluster describes the cluster that a restore replaces. Its fields are as in Plan.
type Cluster struct {
	Members     []bundle.Member
	List        string
	PinsCluster bool
}

// PinsCluster reports whether the topology file in settings has a cluster_id, which keeps members from
// creating a new cluster.
func PinsCluster(settings []byte) bool {
	var doc struct {
		ClusterID string `yaml:"cluster_id"`
	}
	return yaml.Unmarshal(settings, &doc) == nil && doc.ClusterID != ""
}

// Restore is one run of the command. It is not safe for concurrent use.
type Restore struct {
	Options
	Plan Plan
	// Continues is set if an earlier run began the restore.
	Continues bool
	// HasEnded is set if that restore's cluster has served before this run. Run then completes what it can, and
	// returns CodeAlreadyRestored, because the operator may be expecting a new restore.
	HasEnded bool
	// Members lists the members whose hosts take part in this run.
	Members []bundle.Member
	// Reader is the host on which the target was resolved. It is zero if Continues is set.
	Reader bundle.Member
	// Unreadable holds the reasons why hosts cannot read the store themselves, by member name.
	Unreadable map[string]error

	// Stopped is set once a member may have been stopped. ClusterID is set once the new cluster is ready.
	Stopped   bool
	ClusterID string

	reports       reports
	warned        []string
	hasEmptiedAny bool // this run has moved a host's data aside
}

// Prepare inspects the hosts, and either plans a new restore or finds the one to continue. It changes nothing.
func Prepare(ctx context.Context, c Cluster, o Options) (*Restore, error) {
	r := &Restore{Options: o, reports: reports{}, Unreadable: map[string]error{}}
	unready := r.inspect(ctx, c.Members)
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}

	continues, err := r.reports.continues(o)
	if refused, ok := errors.AsType[*RefusedError](err); ok && refused.Code == CodeAlreadyRestored {
		r.warnOfUnread(unready)
	}

	switch {
	case err != nil:
		return nil, err
	case continues:
		return r, r.resume(ctx, c)
	case unready != nil:
		return nil, refusal(CodeHostNotReady, unready)
	}
	return r, r.plan(ctx, c)
}

// inspect selects the members that are not left out, and fetches any of their reports that are missing.
func (r *Restore) inspect(ctx context.Context, members []bundle.Member) error {
	r.Members = slices.DeleteFunc(slices.Clone(members), func(m bundle.Member) bool { return slices.Contains(r.Without, m.Name) })
	unread := r.where(func(m bundle.Member) bool {
		_, read := r.reports[m.Name]
		return !read
	})

	responses, err := r.onEach(ctx, unread, Inspect, nil)
	for name, response := range responses {
		r.reports[name] = response.Report
	}
	return err
}

// resume adopts the hosts' plan. Its member list wins over this operator's, and over the new cluster's
// roster, which lacks the non-voters until they have joined.
func (r *Restore) resume(ctx context.Context, c Cluster) error {
	r.Plan = r.reports.latest()
	r.Continues = true
	r.Stopped = true
	unread := r.inspect(ctx, r.Plan.Members)
	if r.reports.hasEnded(r.Plan) {
		r.HasEnded = true
		r.warnOfUnread(unread)
		r.Members = r.where(func(m bundle.Member) bool { return r.Phase(m) > Untouched })
		return nil
	}

	if unread != nil {
		r.warn("", []string{"the restore " + r.Plan.ID + " is unfinished, and the cluster may be down; rerun the command once every host responds"})
		return refusal(CodeHostNotReady, unread)
	}
	if _, err := r.reports.continues(r.Options); err != nil { // There may be more reports now.
		return err
	}

	// Every host had a record before the cluster formed. A host with data but no record is therefore a
	// replacement that has joined the new cluster, and must keep its data.
	if r.reports.hasFormed(r.Plan) {
		r.Members = r.where(func(m bundle.Member) bool { return r.Phase(m) > Untouched || !r.Report(m).HasData })
		return nil
	}

	// No member can have joined yet, so any that the plan lacks were left out, even if this run does not say so.
	for _, m := range c.Members {
		if !r.Plan.Has(m.Name) && !slices.Contains(r.Without, m.Name) {
			r.Without = append(slices.Clip(r.Without), m.Name)
		}
	}
	return nil
}

func (r *Restore) plan(ctx context.Context, c Cluster) error {
	list, err := memberlist.Remove([]byte(c.List), r.Without...)
	if err != nil {
		return err
	}

	// An unfinished restore may already have removed cluster_id from the settings.
	former := r.reports.latest()
	stillPins := former.PinsCluster && r.reports.isUnfinished(former)

	r.Plan = Plan{
		ID:     time.Now().UTC().Format("20060102T150405Z") + "-" + strings.ToLower(rand.Text()[:4]),
		Serial: former.Serial + 1, Source: r.Source, Store: r.Store,
		Members: r.Members, List: string(list), PinsCluster: c.PinsCluster || stillPins,
	}
	if !slices.ContainsFunc(r.Members, func(m bundle.Member) bool { return r.Plan.Votes(m.Name) }) {
		return &RefusedError{Code: CodeNoVoter, Detail: "the new cluster would have no voter"}
	}
	if err := r.reports.checkStrangers(r.Plan); err != nil {
		return err
	}

	if err := r.locate(ctx); err != nil {
		return err
	}
	return r.reports.checkPoint(r.Options, r.Plan.Point)
}

// locate resolves the target. The hosts may disagree, because the store is still growing or because each has
// its own directory at that path, so the newest result wins.
func (r *Restore) locate(ctx context.Context) error {
	responses, err := r.onEach(ctx, r.Members, Locate, func(request *Request) {
		request.Source = r.Source
		request.Identity = r.Identity
	})
	if len(responses) == 0 || ctx.Err() != nil {
		return refusal(CodeNoBackup, err)
	}
	r.Unreadable = failuresIn(err)

	for _, m := range r.Members {
		response, found := responses[m.Name]
		if found && (r.Reader.Name == "" || response.Point.isNewer(r.Plan.Point)) {
			r.Reader = m
			r.Plan.Point = response.Point
		}
	}
	r.warn("", responses[r.Reader.Name].Warnings)
	return nil
}

// Check returns a *RefusedError unless each host that has not been stopped yet has enough room, and accepts
// its bundle from files. It changes nothing.
func (r *Restore) Check(ctx context.Context, files Files) error {
	members := r.before(Stopping)
	bundles, err := bundlesOf(files, members)
	if err != nil {
		return err
	}

	_, err = r.onEach(ctx, members, Check, func(request *Request) {
		request.Bundle = bundles[request.Member]
		request.Copies = r.copies(request.Member)
	})
	return refusal(CodeHostNotReady, err)
}

// Repetition returns the *RefusedError for a run that repeats a restore which has ended, and otherwise nil.
func (r *Restore) Repetition() error {
	if !r.HasEnded {
		return nil
	}
	return r.reports.checkRepetition(r.Plan)
}

// Former returns the restore whose cluster r replaces, or the zero Plan if the hosts' latest restore never served. It
// must be called before Run, which overwrites the hosts' records.
func (r *Restore) Former() Plan {
	p := r.reports.latest()
	if p.ID == r.Plan.ID || !r.reports.hasEnded(p) {
		return Plan{}
	}
	return p
}

// Report returns what m's host last reported.
func (r *Restore) Report(m bundle.Member) Report { return r.reports[m.Name] }

// Phase returns the progress that m's host last reported.
func (r *Restore) Phase(m bundle.Member) Phase { return r.Report(m).PhaseIn(r.Plan) }

// EarlierData returns the directories on m's host that hold the data from before other restores. If r replaces an
// unfinished restore, that is where the old cluster's data is.
func (r *Restore) EarlierData(m bundle.Member) []string {
	isOwn := func(dir string) bool { return strings.HasSuffix(dir, r.Plan.ID) }
	return slices.DeleteFunc(slices.Clone(r.Report(m).Asides), isOwn)
}

// MovesData reports whether Run would stop a member and move its data aside.
func (r *Restore) MovesData() bool { return len(r.before(Emptied)) > 0 }

// Unstarted returns the members that do not have the new cluster's data yet, and therefore need a bundle.
func (r *Restore) Unstarted() []bundle.Member {
	return r.where(func(m bundle.Member) bool {
		return r.Phase(m) < Starting || r.Phase(m) == Starting && !r.Report(m).HasData
	})
}

// before returns the members that have not reached phase.
func (r *Restore) before(phase Phase) []bundle.Member {
	return r.where(func(m bundle.Member) bool { return r.Phase(m) < phase })
}

func (r *Restore) where(keep func(bundle.Member) bool) []bundle.Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m bundle.Member) bool { return !keep(m) })
}
