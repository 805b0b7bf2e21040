//go:build soak && linux

package kubelet

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// upgradeFromTheLastRelease fails an upgrade after every pod has run the new version, repeats it, and then tries to go back.
func upgradeFromTheLastRelease(t *testing.T, n *node) {
	r := newRelease(t, n, "upgrade")
	r.run("kubectl create namespace tidal\n" + documented(t, "reference/chart.md", "secret generic tidal-keys"))
	r.addValues("image: {repository: localhost/tidal, tag: dev}" + smallValues)
	r.run("helm -n tidal install tidal ../released/deploy/helm/tidal -f values.yaml --set image.tag=released,quorumWait=2m --wait")
	state := func() string { return r.tidalctl("upgrade status -o 'template={{.state}}'") }
	boots := func() string { return r.tidalctl("status -o 'template={{range .regions}}{{.boot_epoch}} {{end}}'") }

	r.underLoad("failed", func() {
		// The backup agents wait for a Secret that does not exist.
		out, err := r.upgrade("--set backup.store=s3://backups/none,backup.follower.enabled=true --rollback-on-failure --timeout 5m")
		if err == nil || !strings.Contains(out, "has been rolled back") {
			t.Fatalf("the upgrade was not rolled back: %s", out)
		}
	})
	if got := boots(); got != "3 3 3" {
		t.Errorf("the members have started %s times, want three: installed, upgraded and rolled back", got)
	}

	r.underLoad("upgrade", func() { r.mustUpgrade("") })
	if got := state(); got != "finalized" {
		t.Errorf("the upgrade is %s", got)
	}

	before := boots()
	rollback := strings.Replace(guideCommands(t, "helm -n tidal rollback"), "--wait", "1 --wait", 1)
	if out, err := r.try(rollback); err == nil || !strings.Contains(out, "can no longer read the data") {
		t.Errorf("the rollback was not refused with its cause: %s", out)
	}
	r.run(guideCommands(t, "helm -n tidal history"))
	r.mustUpgrade("")
	if after := boots(); after != before {
		t.Errorf("the refused rollback has changed the members' boots from %s to %s", before, after)
	}

	r.underLoad("forced", func() {
		r.run("helm -n tidal rollback tidal 1 --no-hooks")
		until(t, func() error {
			out, _ := r.try("kubectl -n tidal exec tidal-0 -- tidalctl status") // It exits with an error while degraded.
			if !strings.Contains(out, "tidal-2 needs a newer tidald") || strings.Contains(out, "reseed") {
				return fmt.Errorf("the status does not name the cause:\n%s", out)
			}
			return nil
		})
		r.mustUpgrade("--no-hooks --wait=hookOnly")
		r.run("kubectl -n tidal delete pod tidal-2 --grace-period=5")
		r.tidalctl("wait healthy --timeout 2m")
	})
}

// scaleDownWithoutHooks applies the output of helm template, and lowers the replica count without preparing the members.
func scaleDownWithoutHooks(t *testing.T, n *node) {
	r := newRelease(t, n, "template")
	r.run("kubectl create namespace tidal\n" + documented(t, "reference/chart.md", "secret generic tidal-keys"))
	r.addValues("image: {repository: localhost/tidal, tag: dev}" + smallValues + "replicas: 5")
	apply := documented(t, "reference/chart.md", "helm template")
	r.run(apply + "kubectl -n tidal rollout status statefulset tidal --timeout 5m")
	r.tidalctl("members scale tidal --voters 5 --confirm=tidal")
	if jobs := r.run("kubectl -n tidal get jobs -o name"); jobs != "" {
		t.Errorf("kubectl has started hooks: %s", jobs)
	}

	r.underLoad("eviction", func() {
		r.run("sed -i 's/replicas: 5/replicas: 3/' values.yaml\n" + apply)
		r.run("kubectl -n tidal wait --for=delete pod/tidal-3 pod/tidal-4 --timeout 5m")

		// Three of five voters are left, and the budget counts only pods. The sleep outlasts a connection drain.
		evicted := r.get("pod tidal-1", "{.metadata.uid}")
		until(t, func() error { return r.evict("tidal-1", false) })
		r.run("sleep 40")
		if r.get("pod tidal-1", "{.metadata.uid}") != evicted {
			t.Error("the evicted voter has stopped, although the quorum needs it")
		}

		r.tidalctl("members scale tidal --voters 3 --confirm=tidal")
		until(t, func() error {
			if r.get("pod tidal-1 --ignore-not-found", "{.metadata.uid}") == evicted {
				return errors.New("the evicted voter still runs")
			}
			return nil
		})
		r.awaitReady(3)
	})
}
