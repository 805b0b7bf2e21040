package operator

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// crossing is one play of a History. Only the goroutine that plays the steps may use the embedded cluster. Clients,
// services and commands run beside it, and use the view.
type crossing struct {
	*cluster             // a restore replaces it
	simulated *Simulated // the site of all clusters
	history   History
	started   time.Time
	record    *recorder
	view      atomic.Pointer[view]
	apps      *http.Transport // keeps its connections, as applications do
	clusters  int             // how many were started, which keeps their machines' names apart

	rows     expect.Ledger
	workload workload
	erasures []*erasure
	bare     map[string]bool // the items that commands have written, which lack the workload's attributes
	rules    []expect.Row    // the merchandising rules that operators have tried to set
	products []string        // the ids of all items that the catalogue can have

	consumer  consumer
	forwarder forwarder
	copier    copier
	backups   backups
	agents    []*agent // one for each machine that has been a member, if the history has agents

	members       map[string]bool        // the machines that have been seen in the member list
	rosterVersion uint64                 // of the last roster that trackMembers has believed
	restarts      map[*machine]time.Time // the machines that are rebooting, and since when
	faultless     bool                   // no fault was injected since the last checkpoint
	isolated      string                 // the member that the latest partition command has isolated
	recent        []string               // the tags of what has happened since the last checkpoint
	checkpoints   []checkpoint           // those of the current cluster
}

// view is what clients know about the cluster. It is immutable.
type view struct {
	cluster   *cluster // only for its credentials and exchangeAs
	names     []string
	endpoints []string // in the order of names
}

// PlayHistory plays h on site while clients and services are running, and checks the invariants. It does not fail t if
// one is violated.
func PlayHistory(t *testing.T, site *Simulated, h History) Transcript {
	x := &crossing{
		simulated: site, history: h, started: time.Now(), record: &recorder{}, apps: &http.Transport{DialContext: site.Dial},
		bare: map[string]bool{}, members: map[string]bool{}, restarts: map[*machine]time.Time{},
	}
	x.faultless = true
	x.record.Succeeded = map[string]int{}

	x.untilGivenUp(func() {
		x.cluster = x.startOther(t, site, Incident{Voters: h.Voters, Keys: true, Copies: h.Copies})
		x.begin()
		x.playSteps(h.Steps)
		x.checkpoint()
		for _, s := range x.backups.stores {
			x.checkRestore(x.checkpoints[len(x.checkpoints)-1], s)
		}
	})

	x.workload.stop()
	x.stopServices()
	x.apps.CloseIdleConnections()
	return x.record.Transcript
}

// untilGivenUp calls play, and turns a failure of the harness into a violation.
func (x *crossing) untilGivenUp(play func()) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case gaveUp:
			x.violate(Repairable, "the operator", x.recent, "%s", v.reason)
		default:
			panic(v)
		}
	}()
	play()
}

// startOther starts a further cluster on the site.
func (x *crossing) startOther(t *testing.T, site Site, in Incident) *cluster {
	in.Seed = x.history.Seed
	in.Names = fmt.Sprintf("c%d-m", x.clusters)
	if x.clusters == 0 {
		in.Names = "m"
	}
	x.clusters++
	return startCluster(t, x.record, site, in)
}

// discard destroys all machines of c.
func discard(c *cluster) {
	c.traffic.stop()
	for _, m := range c.machines {
		c.site.Kill(m.name)
		c.site.Wipe(m.name)
	}
}

// begin creates the collections, and starts the clients and services.
func (x *crossing) begin() {
	x.ledger.begin()
	x.trackMembers()
	x.createMissingCollections()
	x.beginCatalogue()

	x.consumer.begin(x)
	x.forwarder.begin(x)
	x.copier.begin(x)
	x.backups.begin(x)
	x.workload.start(x)

	pass(10 * time.Second)
	x.checkpoint()
	x.beginCampaigns()
}

func (x *crossing) playSteps(steps []Step) {
	for i := 0; i < len(steps); i++ {
		x.workload.start(x)
		pass(2 * time.Second)

		a := actionNamed(steps[i].Action)
		if a.play != nil {
			a.play(x, steps[i].picker())
			x.trackMembers()
			continue
		}

		commands := []*command{x.prepare(steps[i])}
		if steps[i].Overlaps && i+1 < len(steps) && actionNamed(steps[i+1].Action).prepare != nil {
			i++
			commands = append(commands, x.prepare(steps[i]))
		}
		x.runAndCheck(slices.DeleteFunc(commands, func(c *command) bool { return c == nil })...)
	}
}

// prepare returns the command for s, or nil if the step does not apply to the cluster as it is now.
func (x *crossing) prepare(s Step) *command {
	c := actionNamed(s.Action).prepare(x, s.picker())
	if c != nil && s.Manner != "" {
		c.manner = s.Manner
		c.interruptAfter = 1 + int(s.Pick%5)
		c.tags = append(c.tags, string(s.Manner))
	}
	return c
}

func (s Step) picker() *rand.Rand { return rand.New(rand.NewPCG(s.Pick, 4)) }

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// tell adds a line to the story. It is safe for concurrent use.
func (x *crossing) tell(format string, args ...any) {
	x.record.tell(fmt.Sprintf("%6.1fs  %s", time.Since(x.started).Seconds(), fmt.Sprintf(format, args...)))
}

// violate reports a violation. The history continues. It is safe for concurrent use.
func (x *crossing) violate(invariant Invariant, subject string, tags []string, format string, args ...any) {
	v := Violation{invariant, subject, slices.Compact(slices.Sorted(slices.Values(tags))), fmt.Sprintf(format, args...)}
	if x.record.report(v) {
		x.tell("VIOLATION %s", v)
	}
}

// client returns a Go client for the given endpoints. It is safe for concurrent use.
func (x *crossing) client(endpoints []string) *client.Client {
	c, err := client.New(client.Options{Endpoints: endpoints, Token: apiKey, Transport: x.apps})
	if err != nil {
		panic(err) // The endpoints are the harness's own.
	}
	return c
}

// currentClient returns a Go client for the main cluster. It is safe for concurrent use.
func (x *crossing) currentClient() *client.Client { return x.client(x.view.Load().endpoints) }

// roster returns the newest member list that any machine has.
func (x *crossing) roster() (newest api.Members) {
	for _, m := range x.machines {
		var roster api.Members
		if !x.runs(m) || !x.get(m, "/cluster/members").decode(&roster) || roster.ClusterID != x.id {
			continue
		}

		// A member that is cut off has the same list, but does not know the leader.
		isSame := roster.Term == newest.Term && roster.Version == newest.Version
		knowsLess := isSame && roster.Leader == nil && newest.Leader != nil

		isNewer := roster.Term > newest.Term || roster.Term == newest.Term && roster.Version >= newest.Version
		if isNewer && !knowsLess && len(roster.Members) > 0 {
			newest = roster
		}
	}
	return newest
}

// roleOf returns the role of m in roster, or "" if it is not a member.
func roleOf(roster api.Members, m *machine) (role string) {
	for _, member := range roster.Members {
		if member.Name == m.name && role != string(api.RoleVoter) { // During a replacement, a learner has the same name.
			role = string(member.Role)
		}
	}
	return role
}

func votersIn(roster api.Members) (voters int) {
	for _, member := range roster.Members {
		if member.Role == api.RoleVoter {
			voters++
		}
	}
	return voters
}

// trackMembers turns off the machines that have left the cluster, and tells the clients about the others.
func (x *crossing) trackMembers() {
	roster := x.roster()

	// A member that has just restarted reports an old roster until it has replayed its log.
	isCurrent := len(roster.Members) > 0 && (roster.Leader != nil || roster.Version >= x.rosterVersion)
	if isCurrent {
		x.rosterVersion = roster.Version
	}

	v := &view{cluster: x.cluster}
	for _, m := range x.machines {
		isListed := roleOf(roster, m) != ""
		if x.members[m.name] && !isListed && isCurrent && !m.removed {
			x.tell("%s has left the cluster, and is turned off", m.name)
			m.removed, m.gone = true, true
			x.cure(m)
			x.site.Kill(m.name)
			m.running = false

			// As the check has said, a member that was not told of its removal keeps accepting writes until it is turned off.
			if m.queueGivenUp {
				x.giveUpQueue(m)
			}
		}

		m.unadmitted = m.unadmitted && !isListed
		x.members[m.name] = x.members[m.name] || isListed
		if x.members[m.name] && !m.removed {
			v.names = append(v.names, m.name)
			v.endpoints = append(v.endpoints, x.url(m))
		}
	}
	x.view.Store(v)
	x.tendAgents()
}

// pickMember returns one of the cluster's members, which need not be running.
func (x *crossing) pickMember(r *rand.Rand) *machine {
	return x.named(oneOf(r, x.view.Load().names...))
}
