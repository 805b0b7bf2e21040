package drill

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// localShape holds a drill's requirements for its local cluster. Drills with the same shape can share a
// cluster.
type localShape struct {
	runbooks.Local
	secure          bool
	defaultTimeouts bool
}

// shapeOf returns the shape of d's local cluster. Drills that degrade a member get a production-like cluster.
// Other drills get TLS and keys only on request, because their commands may use plain HTTP.
func (o *drillOptions) shapeOf(d runbooks.Runbook) localShape {
	sick := slices.ContainsFunc(o.writtenSteps(d), func(s runbooks.Step) bool { return namesSickness(s.Command) })

	shape := localShape{Local: d.Local, secure: sick}
	if d.Local.Security != "" {
		shape.secure = d.Local.Security == runbooks.SecurityOn
	}

	// Frequent elections make a linearizability check more likely to find bugs.
	shape.defaultTimeouts = (sick || shape.secure) && !d.Linearizable
	return shape
}

// writtenSteps returns d's steps as written, before a cluster exists, so that they can be searched for
// sicknesses.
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
	caFile, tokenFile := cluster.Credentials()
	return &kit.Factory{Factory: f.OnOwnCluster(cluster.Endpoints(), caFile, tokenFile), Tree: f.Tree, Schemas: f.Schemas}
}
