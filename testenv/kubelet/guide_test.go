//go:build soak && linux

package kubelet

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/compat"
)

func TestSoak_TheChartOnANode(t *testing.T) {
	n := startNode(t)
	startBucket(t, n)

	playAtOnce(t, n, map[string]func(*testing.T, *node){
		"changes": changesUnderLoad, "stale": podReturnsAtANewAddress, "certificates": clientCertificatesComeAndGo, "cut": budgetFollowsTheLinks,
		"overlap": rolloutOverlapsWithAnEviction, "backups": agentsSaveToABucket, "restore": restoreBesideTheOldRelease,
	})
}

func TestSoak_TheChartFromTheFirstDay(t *testing.T) {
	n := startNode(t)
	n.build(t, "released", compat.Latest, "released")

	playAtOnce(t, n, map[string]func(*testing.T, *node){
		"keys": keysComeAndGo, "volumes": volumesAreLost, "upgrade": upgradeFromTheLastRelease, "template": scaleDownWithoutHooks,
	})
}

// playAtOnce runs scenarios side by side, whatever -parallel says, because they mostly wait.
func playAtOnce(t *testing.T, n *node, scenarios map[string]func(*testing.T, *node)) {
	done := make(chan struct{})
	for name, play := range scenarios {
		go func() {
			defer func() { done <- struct{}{} }()
			t.Run(name, func(t *testing.T) { play(t, n) })
		}()
	}
	for range scenarios {
		<-done
	}
}

func changesUnderLoad(t *testing.T, n *node) {
	r := install(t, n, "changes", "", "")
	r.underLoad("rollout", func() { r.mustUpgrade("--set config.http.idle_timeout=3m") })
	r.underLoad("growth", func() {
		r.mustUpgrade("--reuse-values --set replicas=5")
		r.awaitReady(5)
	})

	// A node drain evicts the pods of hooks like any others.
	r.underLoad("shrink", func() {
		upgraded := make(chan error, 1)
		go func() {
			_, err := r.upgrade("--reuse-values --set replicas=3")
			upgraded <- err
		}()

		// The surplus pods take a while to drain their connections, and the last hook waits for that.
		until(t, func() error {
			pod, err := r.try("kubectl -n tidal get pod -l job-name=tidal-after --field-selector status.phase=Running -o jsonpath='{.items[0].metadata.name}'")
			if err != nil {
				return err
			}
			return r.evict(pod, false)
		})
		must(t, <-upgraded)
	})
}

// A rollout deletes pods without consulting the disruption budget.
func rolloutOverlapsWithAnEviction(t *testing.T, n *node) {
	r := install(t, n, "overlap", "", "")

	r.underLoad("eviction", func() {
		r.awaitReady(3)

		// The quota keeps a deleted pod from coming back, as if it had to wait for another node.
		r.run("kubectl -n tidal create quota no-new-pods --hard=pods=0")
		must(t, r.evict("tidal-0", false))
		r.run("kubectl -n tidal rollout restart statefulset tidal")
		r.awaitReady(1)

		// This outlasts the connection drain and a write's timeout. The annotation ends the controller's backoff.
		r.run("sleep 40; kubectl -n tidal delete quota no-new-pods; kubectl -n tidal annotate statefulset tidal retry=now")
		r.run("kubectl -n tidal rollout status statefulset tidal --timeout 10m")
		r.awaitReady(3)
	})

	// Two of the members could never be spared, and must not wait for that.
	r.run("helm -n tidal uninstall tidal")
	r.run("kubectl -n tidal wait --for=delete pod -l app.kubernetes.io/name=tidal --timeout 3m")
}

// The name server of this namespace keeps the first address of each pod.
func podReturnsAtANewAddress(t *testing.T, n *node) {
	r := install(t, n, "stale", "", "")
	leader, followers := r.roles()
	former := r.addressOf(followers[0])

	r.underLoad("evictions", func() {
		r.awaitReady(3)
		must(t, r.evict(followers[0], false))
		r.awaitReady(2)

		// A drain of the next node takes the leader as soon as the budget permits it.
		formerLeader := r.get("pod "+leader, "{.metadata.uid}")
		until(t, func() error { return r.evict(leader, false) })
		cached := r.run("getent hosts " + followers[0] + ".tidal-peers.stale.svc.cluster.local")
		if r.addressOf(followers[0]) == former || !strings.HasPrefix(cached, former+" ") {
			t.Errorf("%s has its former address %s, or the name server has forgotten it: %s", followers[0], former, cached)
		}

		// Now two members have moved, and neither can look the other up.
		until(t, func() error {
			_, err := r.try("[ \"$(kubectl -n tidal get pod " + leader + " -o jsonpath='{.metadata.uid}')\" != " + formerLeader + " ]")
			return err
		})
		r.awaitReady(3)
	})
	r.run("kubectl -n tidal exec " + leader + " -- tidalctl wait --for=healthy --timeout 2m")
}

// With the link between the followers cut, they could not elect a successor of the leader.
func budgetFollowsTheLinks(t *testing.T, n *node) {
	r := install(t, n, "cut", "", "")
	leader, followers := r.roles()
	rule := fmt.Sprintf("FORWARD -s %s -d %s -j DROP", r.addressOf(followers[0]), r.addressOf(followers[1]))

	r.run("iptables -I " + rule)
	r.awaitReady(2)
	if err := r.evict(leader, true); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		t.Errorf("the budget has not refused the eviction of the leader: %v", err)
	}
	r.run("iptables -D " + rule)
	until(t, func() error { return r.evict(leader, true) })

	t.Run("a wrong tag", func(t *testing.T) {
		out, err := r.upgrade("--set image.tag=wrong,hooks.startTimeout=20s --timeout 3m")
		if err == nil || !strings.Contains(out, "tidal-pull-image") {
			t.Errorf("Helm does not name the image as the cause: %s", out)
		}
	})

	t.Run("helm test", func(t *testing.T) {
		const list = "kubectl -n tidal exec tidal-0 -- tidalctl collections list -o 'template={{range .collections}}{{.name}} {{end}}'; kubectl -n tidal get pods -o name"
		r.mustUpgrade("")
		before := r.run(list)
		if out := r.run("helm -n tidal test tidal"); !strings.Contains(out, "Succeeded") {
			t.Errorf("no test has run: %s", out)
		}
		until(t, func() error {
			if after := r.run(list); after != before {
				return errors.New("the test has left something: " + after)
			}
			return nil
		})
	})

	t.Run("an import with a bad row", func(t *testing.T) {
		out, _ := r.try(`printf 'id,title\n1,Mug\n,Pan\n' | kubectl -n tidal exec -i tidal-0 -- tidalctl import items - --yes`)
		if !strings.Contains(out, "imported 1 item") || !strings.Contains(out, "/tmp/items.refused.csv") {
			t.Errorf("the import says: %s", out)
		}
	})
}

// certificate makes the Secret $1 with an authority of its own, and a certificate for the names $2.
const certificate = `
certificate() {
  key='-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 1'
  openssl req -x509 $key -subj "/CN=$1 authority" -keyout ca.key -out ca.crt
  openssl req -x509 $key -subj "/CN=$1" -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt -addext basicConstraints=CA:FALSE \
    -addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=$2"
  kubectl -n tidal create secret generic "$1" --from-file=ca.crt --from-file=tls.crt --from-file=tls.key
}
`

func clientCertificatesComeAndGo(t *testing.T, n *node) {
	const secrets = certificate + "certificate tidal-tls 'DNS:*.tidal-peers,DNS:tidal,DNS:tidal-reads'; certificate clients DNS:operator"
	r := install(t, n, "certificates", secrets, "tls: {enabled: true}\nhooks: {timeout: 2m}")

	r.mustUpgrade("--set tls.clientSecretName=clients")
	const status = "kubectl -n tidal exec tidal-0 -- /usr/bin/tidalctl status"
	r.run(status)
	r.mustUpgrade("")
	r.run(status)
}
