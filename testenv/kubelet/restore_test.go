//go:build soak && linux

package kubelet

import (
	"strings"
	"testing"
)

// restoreBesideTheOldRelease follows the guide's restore, and then loses first one volume and later all of them.
func restoreBesideTheOldRelease(t *testing.T, n *node) {
	const (
		store = "s3://backups/restored"
		inOld = "kubectl -n tidal exec tidal-0 -- tidalctl "
		inNew = "kubectl -n tidal exec tidal-2-0 -- tidalctl "
	)
	follow := func(with string) string {
		return strings.ReplaceAll(guideCommands(t, with), "s3://backups/orders", store)
	}

	const secret = "kubectl -n tidal create secret generic tidal-backup " + bucketEntries +
		"--from-literal=AWS_ACCESS_KEY_ID=key --from-literal=AWS_SECRET_ACCESS_KEY=secret"
	r := install(t, n, "restore", secret, "")
	r.run(inOld + "items set saved n=1 --replace --yes")
	r.run(inOld + "backup enable " + store)
	oldID := r.run(inOld + "status -o 'template={{.cluster_id}}'")
	r.addValues("config: {cluster_id: '" + oldID + "'}")

	r.run(follow("install tidal-2"))
	r.run(inNew + "items show saved")
	if id := r.run(inNew + "status -o 'template={{.cluster_id}}'"); id == oldID {
		t.Errorf("the restored cluster has the id of the old one, %s", id)
	}
	if paused := r.run(inNew + "status -o json"); !strings.Contains(paused, `"state": "paused"`) {
		t.Errorf("the new release has taken over the store unasked:\n%s", paused)
	}
	r.run(inOld + "wait --for=healthy --timeout 1m")

	r.run(follow("uninstall tidal "))
	r.run("kubectl -n tidal get pvc data-tidal-0 data-tidal-1 data-tidal-2")
	r.run(inNew + "items set newer n=1 --replace --yes")

	// The first pod joins the others without the store, even if the hook has not marked the restore as finished.
	r.run("kubectl -n tidal get configmap tidal-2-created")
	r.run("kubectl -n tidal delete configmap/tidal-2-created secret/tidal-backup")
	r.loseVolumes("tidal-2-0")
	r.run("kubectl -n tidal wait --for=condition=Ready pod/tidal-2-0 --timeout 5m")
	r.run(inNew + "items show newer")

	r.run(secret + "; kubectl -n tidal create configmap tidal-2-created --from-literal=name=tidal-2-created")
	r.loseVolumes("tidal-2-0", "tidal-2-1", "tidal-2-2")
	r.run("kubectl -n tidal wait --for=condition=Initialized pod/tidal-2-{0,1,2} --timeout 5m")
	if log := r.run("kubectl -n tidal logs tidal-2-0 -c fetch"); !strings.Contains(log, "the restore has finished") {
		t.Errorf("the first pod has fetched the old backup again: %s", log)
	}
	if out, err := r.try("kubectl -n tidal wait --for=condition=Ready pod/tidal-2-0 --timeout 20s"); err == nil {
		t.Errorf("the pods have formed an empty cluster: %s", out)
	}
}

// loseVolumes replaces pods with ones that have empty volumes.
func (r *release) loseVolumes(pods ...string) {
	r.t.Helper()
	names := strings.Join(pods, " ")
	r.run("kubectl -n tidal delete pvc --wait=false data-" + strings.Join(pods, " data-"))
	r.run("kubectl -n tidal delete pod --grace-period=1 " + names)
	until(r.t, func() error {
		_, err := r.try("kubectl -n tidal get pod " + names)
		return err
	})
}
