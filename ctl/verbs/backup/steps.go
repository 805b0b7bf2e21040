package backup

import (
	"encoding/json"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// restoreStep is one step of a manual restore.
type restoreStep struct {
	Platform string   `json:"platform"` // systemd or kubernetes
	Number   int      `json:"number"`   // starts at 1 for each platform
	Title    string   `json:"title"`
	Commands []string `json:"commands"` // shell commands; lines starting with # are text to put in a file
}

// Paths used by the service in deploy/systemd.
const (
	serviceData     = "/var/lib/tidal"
	serviceSettings = "/etc/tidal/tidald.env"
	serviceRestore  = "/var/lib/tidal-restore"
)

// restoreSteps returns the manual steps for r. identity is the age identity file, or "" if the store is not
// encrypted. connect adds the current connection flags to a suggested command.
func restoreSteps(r restorePlan, identity string, connect func(string) string) []restoreStep {
	var steps []restoreStep
	var platform string
	var number int
	add := func(title string, commands ...string) {
		number++
		steps = append(steps, restoreStep{platform, number, title, append([]string{}, commands...)})
	}
	each := "each member"
	if len(r.Members) > 0 {
		each += " (" + strings.Join(r.Members, ", ") + ")"
	}
	source, bucket := r.Store+"@"+r.Target, place.IsBucket(r.Store)
	quiet := "Stop your applications. These steps restore " + r.Target +
		" and no later writes; to minimize data loss, print the steps again once the applications have stopped."
	healthy := connect("tidalctl wait --for=healthy")

	platform = "systemd"
	add(quiet)
	add("If you created the cluster with tidalctl init, give every host, including any new machine, the current keys and member list, so that a revoked key stays revoked. "+
		"Continue if these commands report only that members are missing, down or unable to start. If no host has survived, first delete any revoked keys from api.keys. Run them where you ran init:",
		"tidalctl hosts sync", "tidalctl hosts start")
	directory := r.Store
	if bucket || identity != "" {
		directory = serviceRestore
		fetch := "tidalctl backup copy "
		if identity != "" {
			fetch += "--identity " + words.Quote(identity) + " "
		}
		if !bucket { // A directory store needs root, whereas a bucket needs the operator's own credentials.
			fetch = "sudo " + fetch
		}
		add("On "+each+", copy the backup to a directory that the service can read:",
			`sudo install -d -o "$USER" -g tidal -m 2750 `+directory, fetch+words.Quote(source)+" "+directory)
	} else {
		add("On "+each+", mount or copy the store at this path, and let the service read it:", "sudo chgrp -R tidal "+words.Quote(directory),
			"sudo chmod -R g+rX "+words.Quote(directory), "sudo -u tidal ls "+words.Quote(directory+"/backups"))
	}
	restore := directory + "@" + r.Target
	add("Stop all members before restarting any of them, and remove the cluster_id setting if you use it:", "sudo systemctl stop tidald")
	add("On each member, move the data aside, because a member that has data ignores the backup. If you use a different data directory, move that instead; if it is a mount point, move its contents:",
		"sudo mv -T "+serviceData+" "+serviceData+`.before-"$(date +%Y%m%dT%H%M%S)"`)
	add("Start only the voters listed in "+
		"the cluster directory's tidal.yaml. If you did not set up the cluster with tidalctl init, use systemctl start tidald, "+
		"or tidald serve --restore "+words.Quote(restore)+":",
		`printf '\n%s\n' `+words.Quote(`TIDAL_RESTORE="`+systemd.EscapeValue(restore)+`"`)+" | sudo tee -a "+serviceSettings, "sudo tidalctl start --new-cluster")
	add("Wait for the new cluster, and check its data:", healthy)
	add("On each member, remove the setting. Remove the old data and any copy of the backup when you no longer need them:", "sudo sed -i '/^TIDAL_RESTORE=/d' "+serviceSettings)
	add("On each remaining member, if there are any, join the new cluster:", "sudo tidalctl start && sudo tidalctl join --yes")
	add("The backup agents resume automatically if a host has kept its old data. Check that they do, and otherwise run "+
		"tidalctl backup enable "+words.Quote(r.Store)+" --override="+otherCluster+":", connect("tidalctl status"))

	platform, number = "kubernetes", 0
	add(quiet + " These steps are for the plain manifests; for Helm, see docs/operate/kubernetes.md.")
	bucketStore := words.Quote(r.Store)
	if !bucket {
		const yours = "s3://BUCKET/PREFIX"
		add("Copy the backup to a bucket that the pods can read:", "tidalctl backup copy "+words.Quote(source)+" "+yours)
		source = yours + "@" + r.Target
		bucketStore = yours
	}
	fetch, title := "/usr/bin/tidalctl, backup, copy, ", "Set these in deploy/kubernetes/restore.yaml"
	if identity != "" {
		fetch, title = fetch+"--identity, /identity/key, ", title+", mount a Secret with the identity at /identity/key in its fetch container"
	}
	add(title+", and add that file to the patches in kustomization.yaml:",
		"# command: ["+fetch+podString(source)+", /restore]", "# - {name: TIDAL_RESTORE, value: "+podString("/restore@"+r.Target)+"}")
	add("Stop the cluster, and delete its volumes. Take snapshots of them first if you may need the old data:",
		"kubectl delete -k deploy/kubernetes --ignore-not-found", "kubectl -n tidal delete pvc -l 'app.kubernetes.io/name in (tidal,tidal-non-voter)'")
	add("Start the new cluster, and check its data:",
		"kubectl apply -k deploy/kubernetes", "kubectl -n tidal rollout status statefulset tidal", healthy)
	add("Take the patch out of kustomization.yaml, and apply it again:", "kubectl apply -k deploy/kubernetes")
	add("Backups are paused. If this cluster replaces the old one, let it take over the store; for a copy, such as staging, run tidalctl backup disable instead:",
		connect("tidalctl backup enable")+" "+bucketStore+" --override="+otherCluster)
	return steps
}

// podString quotes s as a YAML string, and escapes it so that Kubernetes does not expand $(VARIABLE).
func podString(s string) string {
	text, _ := json.Marshal(strings.ReplaceAll(s, "$", "$$")) // Marshalling a string cannot fail.
	return string(text)
}
