//go:build soak && linux

package kubelet

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// release is the chart in a namespace of its own.
type release struct {
	t         *testing.T
	node      *node
	namespace string
}

// smallValues let several clusters share a node with two cores.
const smallValues = `
spread: preferred
resources: {requests: {cpu: 20m}, limits: {memory: 512Mi}}
backup: {resources: {requests: {cpu: 10m, memory: 32Mi}}}
`

// documented returns the first block of commands that has a text, on a page of the manual.
func documented(t *testing.T, page, with string) string {
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	for _, block := range regexp.MustCompile("(?s)```[a-z]*\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		if strings.Contains(block[1], with) {
			return strings.ReplaceAll(block[1], "REGISTRY", "localhost")
		}
	}
	t.Fatalf("%s has no commands with %q", page, with)
	return ""
}

func guideCommands(t *testing.T, with string) string {
	return documented(t, "operate/kubernetes.md", with)
}

// newRelease prepares a directory with the chart, and installs nothing.
func newRelease(t *testing.T, n *node, namespace string) *release {
	r := &release{t, n, namespace}
	must(t, os.Mkdir(filepath.Join(n.dir, namespace), 0o755))
	r.run("cp -r ../tidal .")
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := r.try("kubectl -n tidal get pods,jobs -o wide; kubectl -n tidal exec tidal-0 -- tidalctl status")
			t.Log(state)
		}
		_, _ = r.try("kubectl -n tidal delete services,statefulsets,deployments --all") // The node ends anyway.
	})
	return r
}

// install follows the first block of the guide. prepare runs just before Helm, and values are added to values.yaml.
func install(t *testing.T, n *node, namespace, prepare, values string) *release {
	r := newRelease(t, n, namespace)
	before, helm, _ := strings.Cut(guideCommands(t, "create namespace"), "helm -n")
	r.run(before + "kubectl label namespace tidal pod-security.kubernetes.io/enforce=restricted\n" + prepare)
	r.addValues(smallValues + values)
	r.run("helm -n" + helm)
	return r
}

// try runs commands that are written for the namespace tidal.
func (r *release) try(script string) (string, error) {
	inNamespace := strings.NewReplacer("-n tidal ", "-n "+r.namespace+" ", "namespace tidal", "namespace "+r.namespace)
	return r.node.try("cd " + r.namespace + "\n" + inNamespace.Replace(script))
}

func (r *release) run(script string) string {
	r.t.Helper()
	out, err := r.try(script)
	must(r.t, err)
	return out
}

// tidalctl runs a command in the first pod.
func (r *release) tidalctl(args string) string {
	r.t.Helper()
	return r.run("kubectl -n tidal exec tidal-0 -- tidalctl " + args)
}

func (r *release) addValues(values string) { r.run("cat >> values.yaml << 'END'\n" + values + "\nEND") }

// upgrade applies a change as the guide says, with further flags of Helm.
func (r *release) upgrade(flags string) (string, error) {
	return r.try(strings.TrimSpace(guideCommands(r.t, "--timeout 30m")) + " " + flags)
}

func (r *release) mustUpgrade(flags string) {
	r.t.Helper()
	_, err := r.upgrade(flags)
	must(r.t, err)
}

func (r *release) get(resource, path string) string {
	return r.run(fmt.Sprintf("kubectl -n tidal get %s -o jsonpath='%s'", resource, path))
}

func (r *release) addressOf(pod string) string { return r.get("pod "+pod, "{.status.podIP}") }

// roles returns the leader of three voters, and its followers.
func (r *release) roles() (leader string, followers []string) {
	leader = r.run("kubectl -n tidal exec tidal-0 -- tidalctl status -o 'template={{.leader}}'")
	return leader, slices.DeleteFunc([]string{"tidal-0", "tidal-1", "tidal-2"}, func(pod string) bool { return pod == leader })
}

// evict asks for the eviction of a pod, as a drain of its node does. A dry run only shows whether the disruption budget permits it.
func (r *release) evict(pod string, dryRun bool) error {
	path := fmt.Sprintf("/api/v1/namespaces/%s/pods/%s/eviction", r.namespace, pod)
	if dryRun {
		path += "?dryRun=All"
	}
	_, err := r.try(fmt.Sprintf(`echo '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":%q}}' | kubectl create --raw '%s' -f -`, pod, path))
	return err
}

// awaitReady waits until so many voters are ready, and none is being deleted.
func (r *release) awaitReady(want int) {
	r.t.Helper()
	until(r.t, func() error {
		if ready := r.get("pdb tidal", "{.status.currentHealthy}"); ready != fmt.Sprint(want) {
			return fmt.Errorf("%s voters are ready, want %d", ready, want)
		}
		return nil
	})
}
