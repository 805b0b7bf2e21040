//go:build full || soak

package guides

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestGuides_FromInitToRotation(t *testing.T) {
	o := enter(t)
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.startCluster()

	o.follow(membersPage, "Add a member")
	o.run("tidalctl bundle add db5.example", "tidalctl hosts start db5")
	o.run(renamed(section(t, membersPage, "Join from the new host"), "db4", "db5")...)
	o.load.useMembers("db1", "db2", "db3", "db4", "db5")
	o.run("tidalctl wait --for=member=db4:voter --for=member=db5:voter --for=healthy")
	o.run("ssh db5.example sudo tidalctl wait --for=healthy")
	o.checkNoAlarm()

	o.load.useMembers("db1", "db2", "db3", "db5")
	o.follow(membersPage, "Remove a member")
	o.waitHealthy()

	o.rotate()
	o.checkWrites()
	o.checkNoAlarm()

	// The files that the rotations have left must start every member, also the one that has joined.
	o.run(section(t, membersPage, "Restart members")[0] + " --yes")
	o.waitHealthy()
}

// rotate follows the guide to rotating. Where that says so, it gives the application the new files.
func (o *operator) rotate() {
	o.t.Helper()
	const credentials = "sha256sum prod/members/db5.pem prod/ca.pem prod/peer.key prod/api.keys"

	var steps [][]string
	for _, heading := range []string{"", "Rotate the CA", "Rotate the peer key", "Rotate an API key"} {
		steps = append(steps, section(o.t, rotatePage, heading))
	}
	for i, commands := range steps {
		before := strings.Split(o.Run(credentials), "\n")[i]
		for _, command := range commands {
			o.run(command + " --yes")
			o.load.useCredentials(o.applicationKey(), o.Path("prod/clients.pem"))
		}
		if strings.Contains(o.Run(credentials), before) {
			o.t.Errorf("%q has not changed %s", commands, before)
		}
	}
}

// Without a peer key, a member recognizes the others by the hosts in their certificates, which a newcomer has to learn first.
func TestGuides_JoinWithCertificatesAlone(t *testing.T) {
	o := enter(t)
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.run("sed -i /peer_key_file/d prod/tidal.yaml")
	o.startCluster()

	o.follow(membersPage, "Add a member")
	o.checkWrites()
	o.checkNoAlarm()
}

func TestGuides_DryRunFailsIfTheJoinWould(t *testing.T) {
	o := enter(t)
	if o == nil {
		return
	}

	// The members cannot resolve the new host, although it reaches them.
	const onFirstHosts = "for m in db1 db2 db3; do ssh $m.example sudo "
	o.run(onFirstHosts + "sed -i s/db4.example/hidden/ /etc/hosts; done")

	o.follow(startPage, "Generate the configuration")
	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")
	o.refused("tidalctl members add db4.example --yes --stall-timeout 5s", exitcode.Partial, "cannot connect to db4")
	o.run("ssh db4.example sudo systemctl enable --now tidald") // The command has stopped the refused member.

	const join = "ssh db4.example sudo tidalctl join --seed https://db1.example:9500"
	o.refused("ssh db4.example sudo tidalctl join --dry-run --seed https://db1.example:9501", exitcode.Refused, "no process is listening")
	o.refused("ssh db4.example sudo tidalctl join --dry-run --seed http://db1.example:9500", exitcode.Usage, "https://db1.example:9500")

	o.refused(join+" --dry-run", exitcode.Refused, "cannot connect to db4")
	o.refused(join+" --yes --stall-timeout 5s", exitcode.Refused, "cannot connect to db4")
	o.run(onFirstHosts + "sed -i s/hidden/db4.example/ /etc/hosts; done")
	o.until(join+" --dry-run", "the command is possible")
	if members := o.Run("tidalctl members list -o name"); strings.Contains(members, "db4") {
		t.Fatalf("a dry run or a refused join has admitted db4:\n%s", members)
	}

	o.run(join + " --yes")
	o.run("tidalctl members remove db4 --confirm=db4", "ssh db4.example 'sudo systemctl stop tidald && sudo rm -r /var/lib/tidal && sudo tidalctl start'")
	o.refused(join+" --dry-run", exitcode.Refused, "--rejoin")
	o.refused(join+" --yes", exitcode.Refused, "--rejoin")
	o.run(join+" --rejoin --dry-run", join+" --rejoin --yes")
}

func TestGuides_EmptyDisksCreateNoSecondCluster(t *testing.T) {
	o := enter(t)
	if o == nil {
		return
	}
	o.follow(startPage, "Generate the configuration")
	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")
	first := o.clusterID()

	// A new machine takes the same bundle, and a new id.
	o.Replace("db2.example")
	o.run(section(t, membersPage, "Replace a member")...)
	o.until("tidalctl members show db2 -o json", `"id": "4"`)
	o.run("tidalctl wait --for=member=db2:voter --for=healthy")
	if now := o.clusterID(); now != first {
		t.Fatalf("the cluster is %s after a replacement, and was %s", now, first)
	}

	// All disks are lost. The first host is even a new machine, whose bundle is new enough to create a cluster.
	o.run("for m in db1 db2 db3; do ssh $m.example sudo systemctl stop tidald; done", "for m in db2 db3; do ssh $m.example sudo rm -r /var/lib/tidal; done")
	o.Replace("db1.example")
	o.follow(startPage, "Start the members")
	o.until("tidalctl logs db1", "waits for a cluster that already exists")
	o.until("tidalctl status", "These disks are empty")
	if now := o.clusterID(); now != "" {
		t.Fatalf("empty disks have created the cluster %s", now)
	}

	startOver := section(t, "identity.md", "Clusters created with init")[0]
	o.run("for m in db1 db2 db3; do ssh $m.example " + startOver + "; done")
	o.waitHealthy()
	o.refused("ssh db1.example "+startOver, exitcode.Refused, "already contains a cluster's data")
	o.run("ssh db1.example sudo test ! -e /var/lib/tidal/new-cluster")
}
