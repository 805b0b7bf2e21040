package backup

import (
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// restoreStep is one step of a manual restore.
type restoreStep struct {
	Platform string   `json:"platform"` // systemd or kubernetes
	Number   int      `json:"number"`   // starts at 1 for each platform
	Title    string   `json:"title"`
	Commands []string `json:"commands"` // shell commands; lines starting with # are text to put in a file
}

// The paths and the user of the service in deploy/systemd.
const (
	serviceData    = "/var/lib/tidal"
	serviceAccount = "tidal"
)

// restoreSteps returns the manual steps for r. identity is the age identity file, or "" if the store is not
// encrypted. connect adds the current connection flags to a suggested command.
func restoreSteps(r restorePlan, identity string, connect func(string) string) []restoreStep {
	return append(systemdSteps(r, identity, connect), kubernetesSteps(r, identity)...)
}

// stepList numbers the steps for one platform.
type stepList struct {
	platform string
	steps    []restoreStep
}

func (l *stepList) add(title string, commands ...string) {
	l.steps = append(l.steps, restoreStep{l.platform, len(l.steps) + 1, title, append([]string{}, commands...)})
}

func stopApplications(r restorePlan) string {
	return "Stop your applications. These steps restore " + r.Target +
		" and no later writes; to minimize data loss, print the steps again once the applications have stopped."
}

func systemdSteps(r restorePlan, identity string, connect func(string) string) []restoreStep {
	each := "each member"
	if len(r.Members) > 0 {
		each += " (" + strings.Join(r.Members, ", ") + ")"
	}

	stage := "tidalctl backup restore " + words.Quote(r.Store+"@"+r.Target) + " --data-dir " + serviceData
	if identity != "" {
		stage += " --identity " + words.Quote(identity)
	}
	where := "On one voter whose host has the store"
	if place.IsBucket(r.Store) {
		where = "On one voter, with the bucket's credentials in your environment"
		stage = "--preserve-env " + stage
	}

	l := stepList{platform: "systemd"}
	l.add(stopApplications(r))
	l.add("If you created the cluster with tidalctl init, give every host, including any new machine, the current keys and member list, so that a revoked key stays revoked. "+
		"Continue if these commands report only that members are missing, down or unable to start. If no host has survived, first delete any revoked keys from api.keys:",
		ctl.Elsewhere("tidalctl hosts sync", "you ran init"), ctl.Elsewhere("tidalctl hosts start", "you ran init"))
	l.add("On "+each+", stop the member and its backup agent, and move its data aside; if the directory is a mount point, move its contents. Remove the cluster_id setting if you use it:",
		"sudo systemctl stop tidal-backup tidald", "sudo mv -T "+serviceData+" "+serviceData+`.before-"$(date +%Y%m%dT%H%M%S)"`)
	l.add(where+", stage the backup. Continue only if this succeeds:", "sudo "+stage)
	l.add("Start the voters listed in the cluster directory's tidal.yaml. If you did not set up the cluster with tidalctl init, use systemctl start tidald:",
		"sudo tidalctl start --new-cluster")
	l.add("Wait for the new cluster, and check its data:", connect("tidalctl wait --for=healthy"))
	l.add("On each remaining member, if there are any, join the new cluster:", "sudo tidalctl start && sudo tidalctl join --yes")
	l.add("The backup agents resume automatically if a host has kept its old data. Check that they do. Otherwise, unless this cluster is only a copy such as staging, run "+
		"tidalctl backup enable "+words.Quote(r.Store)+" --override="+otherCluster+":", connect("tidalctl status"))
	return l.steps
}

func kubernetesSteps(r restorePlan, identity string) []restoreStep {
	l := stepList{platform: "kubernetes"}
	l.add(stopApplications(r) + " These steps are for the Helm release tidal; for the plain manifests, see docs/reference/chart.md.")

	store := r.Store
	if !place.IsBucket(store) {
		store = "s3://BUCKET/PREFIX"
		l.add("Copy the backup to a bucket that the pods can read:", "tidalctl backup copy "+words.Quote(r.Store+"@"+r.Target)+" "+store)
	}

	install := "helm -n tidal install tidal-2 ./tidal -f values.yaml --wait --timeout 3h --set keysSecret=tidal-keys,backup.credentialsSecret=tidal-backup"
	if identity != "" {
		l.add("Give the pods the identity:", "kubectl -n tidal create secret generic tidal-identity --from-file=identity="+words.Quote(identity))
		install += ",restore.identitySecret=tidal-identity"
	}
	l.add("Install a new release beside the old one, and check its data:",
		install+" --set-literal "+words.Quote("restore.from="+store+"@"+r.Target), "kubectl -n tidal exec tidal-2-0 -- tidalctl status")
	l.add("If the new release replaces the old one, point your applications at the Services tidal-2 and tidal-2-reads. "+
		"Then uninstall the old release, which keeps its volumes, and take over its store. For a copy, such as staging, run tidalctl backup disable instead:",
		"helm -n tidal uninstall tidal --wait --cascade foreground",
		"kubectl -n tidal exec tidal-2-0 -- tidalctl backup enable "+words.Quote(store)+" --override="+otherCluster)
	return l.steps
}
