package backup

import (
	"encoding/json"
	"strings"

	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/tui/words"
)

// restoreStep is one step of a restore by hand.
type restoreStep struct {
	Platform string   `json:"platform"` // systemd or kubernetes
	Number   int      `json:"number"`   // from 1 for each platform
	Title    string   `json:"title"`
	Commands []string `json:"commands"` // for a shell; a line that begins with # is text for a file
}

// The paths of deploy/systemd.
const (
	serviceData     = "/var/lib/tidal"
	serviceSettings = "/etc/tidal/tidald.env"
	serviceRestore  = "/var/lib/tidal-restore"
)

// restoreSteps returns the steps that restore r. identity is the file that decrypts the store; empty: it is plain. connect gives a
// command the context of this command line.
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
	quiet := "Stop tidalctl backup follow, and suspend the jobs that save and prune. These steps restore " + r.Target +
		" and no later write; to lose the least, stop your applications first, and then print the steps again."
	healthy := connect("tidalctl wait --for=healthy")

	platform = "systemd"
	add(quiet)
	directory := r.Store
	if bucket || identity != "" {
		directory = serviceRestore
		fetch := "tidalctl backup copy "
		if identity != "" {
			fetch += "--identity " + words.Quote(identity) + " "
		}
		if !bucket { // Only the service and root can read a directory, and only the operator has the credentials of a bucket.
			fetch = "sudo " + fetch
		}
		add("On "+each+", copy the backup to a directory that the service can read:",
			`sudo install -d -o "$USER" -g tidal -m 2750 `+directory, fetch+words.Quote(source)+" "+directory)
	} else {
		add("On "+each+", mount or copy the store at this path, and let the service read it:", "sudo chgrp -R tidal "+words.Quote(directory),
			"sudo chmod -R g+rX "+words.Quote(directory), "sudo -u tidal ls "+words.Quote(directory+"/backups"))
	}
	restore := directory + "@" + r.Target
	add("Stop all members before any starts again, and remove the setting cluster_id if you have it:", "sudo systemctl stop tidald")
	add("On each, move the data aside, because a member that has data ignores the backup. If you have chosen another directory, move that one, and of a mount point its contents:",
		"sudo mv -T "+serviceData+" "+serviceData+`.before-"$(date +%Y%m%dT%H%M%S)"`)
	add("If members were added or removed since tidalctl init, first run tidalctl bundle write, and install the bundles, which list the present ones. Start the voters that "+
		"tidal.yaml in its directory lists, and no others. If tidalctl init did not make the cluster, use systemctl start tidald, "+
		"or tidald serve --restore "+words.Quote(restore)+":",
		`printf '\n%s\n' `+words.Quote(`TIDAL_RESTORE="`+environmentEscaper.Replace(restore)+`"`)+" | sudo tee -a "+serviceSettings, "sudo tidalctl start --new-cluster")
	add("Wait for the new cluster, and check its data:", healthy)
	add("On each, remove the setting. Remove the old data and any copy of the backup when you no longer need them:", "sudo sed -i '/^TIDAL_RESTORE=/d' "+serviceSettings)
	add("On each other member, if there are any, join the new cluster:", "sudo tidalctl start && sudo tidalctl join --yes")
	add("Save the first backup of the new cluster, and then start the backup follower and the jobs again:",
		connect("tidalctl backup save")+" "+words.Quote(r.Store)+" --override="+otherCluster)

	platform, number = "kubernetes", 0
	add(quiet + " These steps are for the plain manifests; docs/operate/kubernetes.md has those for Helm.")
	if !bucket {
		const yours = "s3://BUCKET/PREFIX"
		add("Copy the backup to a bucket that the pods can read:", "tidalctl backup copy "+words.Quote(source)+" "+yours)
		source = yours + "@" + r.Target
	}
	fetch, title := "/usr/bin/tidalctl, backup, copy, ", "Set these in deploy/kubernetes/restore.yaml"
	if identity != "" {
		fetch, title = fetch+"--identity, /identity/key, ", title+", mount a Secret with the identity at /identity/key in its container fetch"
	}
	add(title+", and add that file to the patches in kustomization.yaml:",
		"# command: ["+fetch+podString(source)+", /restore]", "# - {name: TIDAL_RESTORE, value: "+podString("/restore@"+r.Target)+"}")
	add("Stop the voters, the non-voters and the backup follower, and delete the volumes. Take snapshots of them first if you may need the old data:",
		"kubectl delete -k deploy/kubernetes --ignore-not-found", "kubectl -n tidal delete pvc -l 'app.kubernetes.io/name in (tidal,tidal-non-voter)'")
	add("Give the backups of the new cluster another prefix, start it, and check its data:",
		"kubectl apply -k deploy/kubernetes", "kubectl -n tidal rollout status statefulset tidal", healthy)
	add("Take the patch out of kustomization.yaml, and apply it again:", "kubectl apply -k deploy/kubernetes")
	return steps
}

// environmentEscaper escapes a value between double quotes in an EnvironmentFile of systemd.
var environmentEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`)

// podString returns s as a string of YAML in which Kubernetes expands no $(VARIABLE).
func podString(s string) string {
	text, _ := json.Marshal(strings.ReplaceAll(s, "$", "$$")) // A string always has an encoding.
	return string(text)
}
