//go:build soak && linux

package kubelet

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// bucketAddress is on the node's bridge, where the pods can reach it.
const bucketAddress = "10.244.0.1:9000"

// bucketEntries are the flags of kubectl with which a Secret leads to that bucket.
const bucketEntries = "--from-literal=AWS_ENDPOINT_URL=http://" + bucketAddress + " --from-literal=AWS_EC2_METADATA_DISABLED=true "

// startBucket serves the bucket "backups" until the node ends.
func startBucket(t *testing.T, n *node) {
	build := exec.Command("go", "build", "-C", "../s3", "-o", filepath.Join(n.dir, "bucket"), "./serve")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the S3 service: %v\n%s", err, out)
	}
	n.run(t, "./bucket "+bucketAddress+" > log/bucket 2>&1 &")
}

// backupStores returns the stores that the cluster is backed up to.
func (r *release) backupStores() ([]api.BackupStore, error) {
	out, err := r.try("kubectl -n tidal exec tidal-0 -- tidalctl status -o json 2> /dev/null")
	if err != nil {
		return nil, err
	}

	var status api.Status
	err = json.Unmarshal([]byte(out), &status)
	return status.BackupStores(), err
}

// awaitBackups waits until exactly these stores are enabled, and each has a backup.
func (r *release) awaitBackups(want ...string) {
	r.t.Helper()
	until(r.t, func() error {
		stores, err := r.backupStores()
		isSaved := func(s api.BackupStore, name string) bool {
			return s.Policy.Store == name && !s.Progress.SavedAt.IsZero()
		}
		if err == nil && !slices.EqualFunc(stores, want, isSaved) {
			return fmt.Errorf("the stores are %+v, want backups in %v", stores, want)
		}
		return err
	})
}

func agentsSaveToABucket(t *testing.T, n *node) {
	r := install(t, n, "backups", "", "")

	// The image's volume is writable, although the root file system is not.
	out, err := r.try("kubectl -n tidal exec tidal-0 -- tidalctl backup enable /var/lib/tidal/backups")
	if err == nil || !strings.Contains(out, "use a bucket") {
		t.Errorf("a directory in the agent's pod was not refused: %s", out)
	}

	// The Secret is created after the agents have started.
	guide := strings.Replace(guideCommands(t, "generic tidal-backup"), "--from-literal", bucketEntries+"--from-literal", 1)
	r.run("AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret\n" + guide)
	r.awaitBackups("s3://backups/orders")

	r.mustUpgrade("--set backup.store=s3://backups/first,backup.cron.enabled=true")
	r.awaitBackups("s3://backups/first", "s3://backups/orders")
	r.mustUpgrade("--set backup.store=s3://backups/second,backup.follower.enabled=true")
	r.awaitBackups("s3://backups/orders", "s3://backups/second")
	r.mustUpgrade("")
	r.awaitBackups("s3://backups/orders")
}
