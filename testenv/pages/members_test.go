//go:build soak

package pages

import (
	"regexp"
	"strings"
)

const firstMembers = "ap-south us-east us-west"

func addARegion(o *operator) {
	o.during(o.retrying(), o.byHand)
	o.expectMembers("ap-south eu-north eu-west us-east us-west")
	o.wait("member=eu-west:non-voter", "member=eu-north:non-voter")
}

func growAndShrink(o *operator) {
	o.during(o.retrying(), o.byHand)
	o.expectMembers(firstMembers)
}

func moveToOtherMachines(o *operator) {
	o.during(o.retrying(), o.byHand)
	o.expectMembers("eu-north eu-west sa-east")
}

func replaceALostMember(o *operator) {
	o.during(o.retrying(), func() {
		o.Replace("ap-south.example")
		o.byHand()
	})
	o.expectMembers(firstMembers)
	o.Run("tidalctl verify")
}

func rollingRestart(o *operator) {
	o.during(o.retrying(), func() {
		o.byHand()
		o.wait("member=us-east:boot=2", "member=us-west:boot=2", "member=ap-south:boot=2")
		o.byCommand()
		o.wait("member=us-east:boot=3", "member=us-west:boot=3", "member=ap-south:boot=3")
	})
}

func recoverALostMajority(o *operator) {
	kept, _ := o.writeMarker()
	o.Run("tidalctl verify") // The survivor has the item.
	o.Replace("us-west.example")
	o.Replace("ap-south.example")
	o.until("tidalctl recover plan --out -") // It is refused until the leader has stepped down.

	// The step is for a plan that names shards, which TestSoak_RecoverAMajorityWithShards in testenv/cluster has.
	o.page = regexp.MustCompile("(?s)\n\\d+\\. If the plan names shards.*?```.*?```").ReplaceAllString(o.page, "")
	o.byHand()
	o.expectMembers("eu-north eu-west us-east")
	o.expectItems(kept)
}

func restoreABackup(o *operator) {
	const clusterID = "tidalctl status -o 'template={{.cluster_id}}'"
	kept, _ := o.writeMarker()
	o.Run("ssh us-east.example sudo tidalctl backup save /backups/orders")
	o.startFollower()
	followed, _ := o.writeMarker() // Only the store's log has it.
	o.expectFollowing()
	before := o.Run(clusterID)

	o.byHand()
	o.expectMembers(firstMembers)
	o.expectItems(kept)
	o.expectItems(followed)
	if o.Run(clusterID) == before {
		o.t.Error("the restored cluster has the id of the old one")
	}
	o.expectFollowing()
}

func drills(o *operator) {
	followed := 0
	o.during(o.retrying(), func() {
		for section := range strings.SplitSeq(o.page, "\n## ") {
			if !strings.Contains(section, "By hand:") { // The others start clusters of their own.
				continue
			}

			o.typeIn(section)
			o.Run("tidalctl heal --all")
			o.restoreLeader()
			followed++
		}
	})
	if followed == 0 {
		o.t.Error("the page has no drill by hand")
	}
}
