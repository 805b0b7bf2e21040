package operator

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// clientPortGoal and idleDiskGoal are how long the status of an idle cluster may overlook a closed client port and a
	// broken disk.
	clientPortGoal = 30 * time.Second
	idleDiskGoal   = 2 * time.Minute

	// deliveryGoal is how long queued writes may take to arrive after a partition has healed.
	deliveryGoal = time.Minute

	// queuedWrites is how many ack=local writes a stranded member accepts.
	queuedWrites = 12
)

// windowPlay is the cluster of a Window.
type windowPlay struct {
	*cluster
	in        Window
	simulated *Simulated

	term     uint64   // before the faults
	viewed   item     // the item that the queued writes are about
	queued   int      // how many of them were acknowledged
	replaced *machine // the machine whose name a new one has taken, if any
}

// PlayWindow fails t if a planned change stops the clients' writes, the status overlooks or invents a fault, its advice does not
// cure the cluster, or a queued write never arrives. It returns the advice codes.
func PlayWindow(t *testing.T, site *Simulated, in Window) (codes []string) {
	t.Log(in)
	if in.Separate {
		site.SeparateNetworks()
	}
	p := &windowPlay{cluster: newCluster(t, site, in.Incident), in: in, simulated: site}
	p.viewed = p.ledger.items[0]
	pass(settleTime) // The last write reaches every disk.
	p.term = p.status().Term

	for _, f := range in.Faults {
		p.injectQuietly(f.Kind, p.machines[f.Machine])
	}
	pass(in.Lull)

	// A change that stops writes is the worse failure, so it is reported first.
	mistake := p.idleStatusMistake()
	if target := p.machines[in.Target]; in.Change == newMachine {
		p.replaceMachine(target)
	} else {
		p.checkChange(target)
	}
	if mistake != "" {
		p.fail("%s", mistake)
	}

	pass(clientPortGoal - settleTime)
	p.settle()
	codes = p.resolve()
	p.checkDelivery()
	return codes
}

// injectQuietly injects a fault without the write that would reveal it.
func (p *windowPlay) injectQuietly(kind Kind, m *machine) {
	p.note("%s: %s", m.name, kind)
	switch kind {
	case DiskHangs:
		p.site.SetDisk(m.name, DiskFault{SyncsHang: true})
		m.hangs = true
	case DiskFails:
		p.site.SetDisk(m.name, DiskFault{SyncsFail: true})
		m.failing = true
	case PortClosed, NoRoute:
		p.closeClientPort(m, kind == PortClosed)
	case Stranded:
		p.isolate(m, true, true)
		p.queueWrites(m)
	case Killed:
		p.kill(m)
	default:
		p.t.Fatalf("a window cannot have the fault %s", kind)
	}
}

func (p *windowPlay) closeClientPort(m *machine, forMembers bool) {
	p.simulated.SetClientPortForClients(m.name, true)
	p.simulated.SetClientPortForMembers(m.name, forMembers)
	m.unseen = true
	m.openPort = func() {
		p.simulated.SetClientPortForClients(m.name, false)
		p.simulated.SetClientPortForMembers(m.name, false)
	}
}

func (p *windowPlay) queueWrites(m *machine) {
	view := map[string]string{"item": p.viewed.id, "signal": "view"}
	for range queuedWrites {
		if r := p.request(http.MethodPost, p.url(m)+"/signals?ack=local", view); !r.succeeded() {
			p.fail("%s refuses a write with ack=local: %d %s", m.name, r.status, r.body)
		}
		p.queued++
	}
}

// idleStatusMistake returns the fault that the status of the idle cluster overlooks or invents, or "" if there is none.
func (p *windowPlay) idleStatusMistake() string {
	if len(p.Faults) > 0 && p.in.Lull < clientPortGoal {
		return ""
	}

	s := p.status()
	if len(p.Faults) == 0 && (s.Verdict.Level != api.HealthOK || s.Next != nil) {
		return fmt.Sprintf("nothing is wrong, the verdict is %s, and next is %+v", s.Verdict.Level, s.Next)
	}

	_, text := p.tidalctl("status")
	for _, m := range p.machines {
		hasBrokenDisk := m.hangs || m.failing
		if hasBrokenDisk && p.in.Lull >= idleDiskGoal && !blames(s, m) {
			return fmt.Sprintf("the disk of the idle %s has been broken for %s, and the status does not say so", m.name, p.in.Lull)
		}

		isNamed := blames(s, m) || strings.Contains(text, p.url(m))
		if m.openPort != nil && p.in.Lull >= clientPortGoal && !isNamed {
			return fmt.Sprintf("clients have not reached %s for %s, and the status does not say so", m.name, p.in.Lull)
		}
	}
	return ""
}

// blames reports whether a health reason or the advice names m.
func blames(s kit.Judged, m *machine) bool {
	isAdvised := s.Next != nil && slices.Contains(s.Next.Members, m.name)
	return isAdvised || slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Member == m.name })
}

// checkChange runs the planned command, and stops a member whose drain was approved. Whatever the command reports, clients that
// could have written before must be able to write while the member is stopped, and afterwards.
func (p *windowPlay) checkChange(target *machine) {
	command := strings.ReplaceAll(p.in.Change, "{}", target.name)
	wasWritable := p.isWritable()
	checkWritable := func() {
		writes := func() bool { return p.ledger.write(replicated) }
		if wasWritable && !within(2*settleTime, time.Second, writes) {
			p.fail("no client can write after tidalctl %s", command)
		}
	}

	var exit int
	var output string
	if strings.HasPrefix(command, restartCommand) {
		exit, output, _ = p.restartByCommand(target, checkWritable)
	} else {
		exit, output = p.tidalctl(strings.Fields(command)...)
	}
	p.note("tidalctl %s exits with %d:\n%s", command, exit, output)
	if exit != exitcode.OK && len(p.Faults) == 0 {
		p.fail("nothing is wrong, and tidalctl %s exits with %d", command, exit)
	}

	// A leadership transfer is the only step that may precede a refusal.
	claimsEffect := exit == exitcode.Refused && strings.Contains(output, "partially applied")
	if claimsEffect && p.status().Term == p.term {
		p.fail("tidalctl %s was refused before it had changed anything, and says otherwise", command)
	}

	switch {
	case exit == exitcode.OK && strings.HasPrefix(command, "members drain") && target.running:
		p.kill(target)
		checkWritable()
		p.mustStart(target)
	case exit == exitcode.OK && strings.HasPrefix(command, "members remove"):
		target.gone = true
		target.removed = true
	}
	checkWritable()
}

// isWritable reports whether a majority of the voters works, and clients can reach a member that works. It goes by the injected
// faults, because a write would reveal them to the cluster.
func (p *windowPlay) isWritable() bool {
	var voters int
	var isReachable bool
	for i, m := range p.machines {
		isStranded := slices.Contains(p.Faults, Fault{Stranded, i})
		if !m.running || m.hangs || m.failing || isStranded {
			continue
		}
		if m.declared {
			voters++
		}
		isReachable = isReachable || !m.unseen
	}
	return voters > p.Voters/2 && isReachable
}

// replaceMachine starts the spare machine under the name of old, and waits until it has replaced old automatically. The old
// member keeps running behind its partition.
func (p *windowPlay) replaceMachine(old *machine) {
	hasName := func(r api.Region) bool { return r.Name == old.name }
	before := p.status().Regions
	oldID := before[slices.IndexFunc(before, hasName)].ID

	fresh := p.spares[0]
	name := old.name
	old.name += "-old"
	p.simulated.Rename(name, old.name)
	p.simulated.Rename(fresh.name, name)
	*fresh = machine{Addresses: fresh.Addresses, name: name, number: old.number, declared: true, seeded: true}

	p.machines[slices.Index(p.machines, old)] = fresh
	p.replaced = old
	p.file = strings.NewReplacer(old.HTTP, fresh.HTTP, old.GRPC, fresh.GRPC).Replace(p.file)
	p.isolate(old, true, true)

	p.note("starting %s on a new machine", name)
	p.mustStart(fresh)
	p.until("the replacement of "+name, func() bool {
		s := p.status()
		return s.Verdict.Healthy && !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.ID == oldID })
	})
}

// checkDelivery heals the partitions of former members, which no advice mentions. Each queued write must then be applied exactly
// once, without the operator's help.
func (p *windowPlay) checkDelivery() {
	for _, m := range p.machines {
		p.reconnect(m)
	}
	if p.replaced != nil {
		p.reconnect(p.replaced)
	}

	within(deliveryGoal, time.Second, func() bool { return p.views() >= p.queued })
	if p.queued > 0 {
		pass(settleTime) // A second delivery would follow the first.
	}
	if views := p.views(); views != p.queued {
		p.fail("%d writes were acknowledged with ack=local, and %d have arrived after the partition healed", p.queued, views)
	}
	p.until("a healthy cluster after the delivery", func() bool { return p.status().Verdict.Healthy })
}

// views returns the view count of the item that the queued writes are about, or -1 if no member can read it.
func (p *windowPlay) views() int {
	for _, m := range p.visible() {
		var read struct {
			Signals map[string]struct{ Count int }
		}
		if p.get(m, p.viewed.path()+"&consistency=linearizable").decode(&read) {
			return read.Signals["view"].Count
		}
	}
	return -1
}
