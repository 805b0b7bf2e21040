package drill

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// localShape is all that a drill demands of its local cluster. Drills with the same shape can share one.
type localShape struct {
	runbooks.Local
	secure          bool
	defaultTimeouts bool
}

// shapeOf returns the local cluster of a drill. A sick member is rehearsed on a cluster like one in production. Other drills get
// TLS and keys only if they ask for them, because their commands may use plain HTTP.
func (o *drillOptions) shapeOf(d runbooks.Runbook) localShape {
	sick := slices.ContainsFunc(o.writtenSteps(d), func(s runbooks.Step) bool { return namesSickness(s.Command) })

	shape := localShape{Local: d.Local, secure: sick}
	if d.Local.Security != "" {
		shape.secure = d.Local.Security == runbooks.SecurityOn
	}

	// A check of linearizability finds more with many elections.
	shape.defaultTimeouts = (sick || shape.secure) && !d.Linearizable
	return shape
}

// writtenSteps returns the steps of a drill that may name a sickness, as they are before there is a cluster.
func (o *drillOptions) writtenSteps(d runbooks.Runbook) []runbooks.Step {
	switch {
	case o.script:
		steps, _ := d.Plan(api.Status{}, runbooks.Args{}) // The plan of a command cannot fail.
		return steps
	case d.Runs == runbooks.SlowLeader().Runs:
		return runbooks.SlowLeaderFile().Steps
	}
	return o.files[d.Name].Steps
}

// localFactory returns a factory like f for a local cluster. It has no context.
func localFactory(f *kit.Factory, cluster *local.Cluster) *kit.Factory {
	other := *f
	caFile, tokenFile := cluster.Credentials()
	other.Factory = f.OnOwnCluster(cluster.Endpoints(), caFile, tokenFile)
	return &other
}
