//go:build soak && linux

package kubelet

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// keysComeAndGo follows the guide's commands for keys, and checks that Helm never brings back an earlier key file.
func keysComeAndGo(t *testing.T, n *node) {
	r := install(t, n, "keys", "", "")
	addr := r.get("service tidal", "{.spec.clusterIP}") + ":9500"
	write := func(key string) error {
		c := plainClient{node: n, addr: addr, key: key}
		defer c.close()
		return c.do(http.MethodPost, "/items", `{"id":"probe"}`)
	}
	fetch, issue, _ := strings.Cut(guideCommands(t, "keys new"), "\n")
	store := guideCommands(t, "patch secret")

	app := r.run("eval \"$(helm -n tidal get notes tidal | grep 'get secret.*app')\"")
	must(t, write(app))

	line := strings.Fields(r.run(fetch + "\n" + issue))
	r.run(store)
	until(t, func() error { return write(line[len(line)-1]) })

	r.run(fetch + "\nsed -i '/^app /d' api.keys\n" + store)
	until(t, func() error {
		if err := write(app); err == nil || !strings.Contains(err.Error(), "401") {
			return fmt.Errorf("a write with the revoked key returns %v", err)
		}
		return nil
	})

	keys := r.get("secret tidal-keys", "{.data}")
	r.mustUpgrade("")
	r.run("helm -n tidal rollback tidal 1 --wait")
	r.run("helm -n tidal uninstall tidal --wait --cascade foreground")
	r.run("helm -n tidal install tidal ./tidal -f values.yaml --wait")
	if r.get("secret tidal-keys", "{.data}") != keys {
		t.Error("Helm has changed the keys")
	}
	r.tidalctl("items show probe")
}

// volumesAreLost loses one volume of a default installation, and then all of them.
func volumesAreLost(t *testing.T, n *node) {
	r := install(t, n, "volumes", "", "")
	r.underLoad("one", func() { r.run(guideCommands(t, "data-tidal-1 --wait")) })
	if out, _ := r.try("kubectl -n tidal exec tidal-0 -- tidalctl doctor"); strings.Contains(out, "explain cluster_id") {
		t.Errorf("doctor warns:\n%s", out)
	}

	r.loseVolumes("tidal-0", "tidal-1", "tidal-2")
	until(t, func() error {
		if out, _ := r.try("kubectl -n tidal exec tidal-0 -- tidalctl status"); !strings.Contains(out, "All volumes were lost") {
			return fmt.Errorf("the status does not name the cause:\n%s", out)
		}
		return nil
	})
	if out, err := r.try("kubectl -n tidal wait --for=condition=Ready pod/tidal-0 --timeout 20s"); err == nil {
		t.Errorf("the pods have formed an empty cluster: %s", out)
	}

	// A new release is a new cluster.
	r.run("helm -n tidal uninstall tidal --wait --cascade foreground")
	r.run("helm -n tidal install tidal ./tidal -f values.yaml --wait")
}
