package operator

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Incident is a cluster and what happens to it.
type Incident struct {
	Seed      uint64 // seeds the random choices made during the incident
	Voters    int
	NonVoters int
	Shards    bool
	Secure    bool          // the cluster has TLS and API keys
	Age       time.Duration // how long the members have run before the first fault; only in fake time
	World     World
	LogKeep   string // the setting replication.log_keep; 1MiB if empty
	Faults    []Fault

	Spare   bool   // the site has an unused machine, which the certificate covers
	Keys    bool   // the cluster has API keys, including a limited one, but no TLS
	Copies  int    // the setting shards.copies
	Names   string // the prefix of the machines' names, which must differ between the clusters on a site; "m" if empty
	Restore string // the backup from which the cluster starts, as STORE@TARGET
}

// Fault is one thing that happens to a machine.
type Fault struct {
	Kind Kind
	// Machine is the machine's index. The initial leader is 0, followed by the other voters and then the
	// non-voters.
	Machine int
}

// Draw generates the incident for seed.
func Draw(seed uint64) Incident {
	r := rand.New(rand.NewPCG(seed, 1))
	in := Incident{Seed: seed, Voters: []int{1, 3, 3, 3, 5, 5}[r.IntN(6)], NonVoters: []int{0, 0, 1, 2}[r.IntN(4)], Shards: r.IntN(2) == 0}
	all := faults()
	kind := all[r.IntN(len(all))].kind
	for range 1 + r.IntN(3) {
		in.Faults = append(in.Faults, Fault{kind, r.IntN(in.Voters + in.NonVoters)})
		if r.IntN(3) > 0 { // Otherwise the fault repeats, as faults with a common cause do.
			kind = all[r.IntN(len(all))].kind
		}
	}
	in.Secure = r.IntN(2) == 0
	in.Age = drawAge(seed)
	return in
}

// drawAge picks the members' uptime. Many reports cover the time since startup or the last few minutes, so a
// young cluster hides bugs. Each simulated hour takes about half a minute to run, so only a few clusters are
// hours old.
func drawAge(seed uint64) time.Duration {
	switch {
	case seed%50 == 0:
		return 2 * time.Hour
	case seed%5 == 0:
		return 6 * time.Minute
	}
	return 0
}

func (in Incident) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d voters, %d non-voters, shards %t, secure %t, age %s", in.Voters, in.NonVoters, in.Shards, in.Secure, in.Age)
	for _, f := range in.Faults {
		fmt.Fprintf(&text, "; %s on %d", f.Kind, f.Machine)
	}
	return text.String()
}
