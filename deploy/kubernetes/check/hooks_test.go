package check

import (
	"strings"
	"testing"
)

// kubectl would run all hooks at once, and the marker would keep a new cluster from forming.
func TestChart_HasNoHooksForKubectl(t *testing.T) {
	out, err := offline(t, append([]string{"template", "tidal", chart}, combinations()["all"]...)...)
	if err != nil || strings.Contains(out, "helm.sh/hook") {
		t.Errorf("helm template: %v, want no hooks\n%s", err, out)
	}
}

// Argo CD runs the hooks that precede an installation in every sync, also in the first one.
func TestChart_HasNoKeysOrEarlyMarkerForArgoCD(t *testing.T) {
	if strings.Contains(render(t, "tidal"), "kind: Secret") {
		t.Error("every sync would replace the keys")
	}
	if marker := render(t, "tidal", "--show-only=templates/marker-hook.yaml"); strings.Contains(marker, "pre-") {
		t.Errorf("the marker would exist before the cluster:\n%s", marker)
	}
}

func TestChart_LeavesAHoldInTheValuesToTheOperator(t *testing.T) {
	for value, wantFinalized := range map[string]bool{"true": false, "1": false, "false": true} {
		flag := "--set-string=env[0].name=TIDAL_HOLD_UPGRADE,env[0].value=" + value
		command := strings.Join(podOf(t, "tidal-after", flag).Spec.Containers[0].Command, " ")
		if finalizes := strings.Contains(command, "--same-version"); finalizes != wantFinalized {
			t.Errorf("with the value %s, the last hook is %s", value, command)
		}
		if n := strings.Count(render(t, "tidal", flag, "--show-only=templates/statefulset.yaml"), "name: TIDAL_HOLD_UPGRADE"); n != 1 {
			t.Errorf("with the value %s, the variable is set %d times", value, n)
		}
	}
}

func TestChart_ChecksTheLiteralVariablesBeforeARollout(t *testing.T) {
	const env = `--set-json=env=[{"name": "TIDAL_LOG_FORMAT", "value": "jsn"}, {"name": "A", "value": "$(POD_NAME)"},
		{"name": "B", "valueFrom": {"secretKeyRef": {"name": "later", "key": "b"}}}]`
	if got := podOf(t, "tidal-check-settings", env).Spec.Containers[0].Env; len(got) != 1 || got[0].Value != "jsn" {
		t.Errorf("the hook has the variables %v", got)
	}
}

func (c controlPlane) generatesKeysOnlyOnce(t *testing.T) {
	const namespace = "keys"
	generates := func(verb string, flags ...string) bool {
		args := append([]string{"-n", namespace, verb, "tidal", chart, "--dry-run=server"}, flags...)
		return strings.Contains(c.run(t, "", "helm", args...), "kind: Secret")
	}

	if !generates("install", "--create-namespace") {
		t.Error("an installation in a new namespace has no keys")
	}
	if generates("install", "--create-namespace", "--set=keysSecret=tidal-keys") {
		t.Error("the chart generates a Secret that the operator has named")
	}

	// New keys would lock out the running members and all clients.
	c.install(t, namespace)
	if generates("upgrade") {
		t.Error("an upgrade generates keys")
	}

	c.run(t, "", "helm", "-n", namespace, "uninstall", "tidal")
	c.run(t, "", "kubectl", "-n", namespace, "create", "secret", "generic", "tidal-keys")
	if generates("install") {
		t.Error("an installation replaces existing keys")
	}
}
