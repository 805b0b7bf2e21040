package check

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// releases are the commits of the releases, as in testenv/compat.
var releases = []string{"29bf1a5", "51ffe8d4", "40c2b654", "67a8da56", "fa140e58", "857b7a54", "867df6b7", "c4f670ea"}

// The subtests share one control plane, which takes some seconds to start.
func TestControlPlane(t *testing.T) {
	c := startControlPlane(t)
	c.addKinds(t)
	t.Run("accepts each option", c.acceptsEachOption)
	t.Run("upgrades released manifests", c.upgradesReleasedManifests)
	t.Run("follows readiness", c.followsReadiness)
	t.Run("takes larger volumes", c.takesLargerVolumes)
	t.Run("refuses other volumes before its hooks", c.refusesOtherVolumes)
	t.Run("restores beside the old release", c.restoresBesideTheOldRelease)
	t.Run("turns TLS on", c.turnsTLSOn)
	t.Run("keeps the settings of running pods", c.keepsSettings)
	t.Run("never skips the hook for ready members", c.neverSkipsTheHook)
	t.Run("generates keys only once", c.generatesKeysOnlyOnce)
	t.Run("prints the log of a passing test", c.printsTheLogOfATest)
}

func (c controlPlane) acceptsEachOption(t *testing.T) {
	c.addNamespace(t, "options")
	c.run(t, "", "kubectl", "create", "priorityclass", "high", "--value=1000")
	sent := map[string]bool{} // Most objects are the same for most options.
	for name, flags := range combinations() {
		manifests := render(t, "tidal", flags...)
		var objects []string
		for object := range strings.SplitSeq(manifests+podsOf(t, manifests), "\n---\n") {
			if !sent[object] {
				sent[object], objects = true, append(objects, object)
			}
		}
		if len(objects) == 0 {
			continue
		}
		out, err := c.try(t, strings.Join(objects, "\n---\n"), "kubectl", "-n=options", "create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f-")
		if err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// podsOf returns a pod of each StatefulSet and Job. The API server checks the volumes of a StatefulSet only in its pods.
func podsOf(t *testing.T, manifests string) (pods string) {
	t.Helper()
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		var set apps.StatefulSet
		var job batch.Job
		pod := core.Pod{}
		switch {
		case strings.Contains(document, "\nkind: StatefulSet\n"):
			decode(t, document, &set)
			pod.Name, pod.Spec = set.Name, set.Spec.Template.Spec
			pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: set.Spec.VolumeClaimTemplates[0].Name})
		case strings.Contains(document, "\nkind: Job\n"):
			decode(t, document, &job)
			pod.Name, pod.Spec = job.Name, job.Spec.Template.Spec
		default:
			continue
		}
		pod.APIVersion, pod.Kind = "v1", "Pod"
		text, err := yaml.Marshal(pod)
		if err != nil {
			t.Fatal(err)
		}
		pods += "\n---\n" + string(text)
	}
	return pods
}

// withEverything enables every line of a directory's kustomization.yaml, moves it to a namespace, and returns the directory.
func withEverything(t *testing.T, dir, namespace string) string {
	t.Helper()
	name := dir + "/kustomization.yaml"
	write(t, name, strings.NewReplacer("\n  # - ", "\n  - ", "namespace: tidal", "namespace: "+namespace).Replace(read(t, name)))
	return dir
}

// The API server refuses a change of a selector, and of most fields of a StatefulSet.
func (c controlPlane) upgradesReleasedManifests(t *testing.T) {
	for _, commit := range releases {
		namespace, released, current := "from-"+commit, t.TempDir(), t.TempDir()
		extract := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", `git -C ../../.. archive "$0:deploy/kubernetes" | tar -x -C "$1"`, commit, released)
		if out, err := extract.CombinedOutput(); err != nil {
			t.Fatalf("commit %s is not in this clone; run git fetch --unshallow: %v\n%s", commit, err, out)
		}
		if err := os.CopyFS(current, os.DirFS("..")); err != nil {
			t.Fatal(err)
		}
		c.addNamespace(t, namespace)
		before := c.run(t, "", "kubectl", "apply", "-k", withEverything(t, released, namespace), "-o=name")
		after := c.run(t, "", "kubectl", "apply", "-k", withEverything(t, current, namespace), "-o=name", "--warnings-as-errors")
		for _, object := range strings.Fields(before) {
			hasHashInName := strings.HasPrefix(object, "configmap/")
			isDeletedByHand := strings.Contains(read(t, "../../../docs/reference/chart.md"), " "+object+" ")
			if !slices.Contains(strings.Fields(after), object) && !hasHashInName && !isDeletedByHand {
				t.Errorf("the upgrade from %s leaves %s behind", commit, object)
			}
		}
	}
}

// install installs the chart in a new namespace, and waits for its pods. No hook could run without a kubelet.
func (c controlPlane) install(t *testing.T, namespace string) {
	t.Helper()
	c.addNamespace(t, namespace)
	c.run(t, "", "helm", "-n", namespace, "install", "tidal", chart, "--no-hooks")
	c.await(t, "pod/tidal-0\npod/tidal-1\npod/tidal-2", "-n", namespace, "get", "pods", "-o=name")
}

func (c controlPlane) followsReadiness(t *testing.T) {
	const namespace = "readiness"
	c.install(t, namespace)
	// An endpoint needs a node.
	c.run(t, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"}}`, "kubectl", "create", "-f-")
	for n := range 3 {
		c.run(t, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "tidal-%d"}, "target": {"kind": "Node", "name": "node"}}`, n),
			"kubectl", "-n", namespace, "create", "-f-")
	}
	for _, step := range []struct {
		ready     []string
		endpoints int
		evicts    bool
	}{
		{[]string{"True", "True", "True"}, 3, true},
		{[]string{"True", "True", "False"}, 2, false},
		{[]string{"False", "False", "False"}, 0, false},
	} {
		for n, ready := range step.ready {
			c.setReady(t, namespace, n, ready)
		}
		for service, want := range map[string]int{"tidal": step.endpoints, "tidal-reads": 3} {
			c.await(t, strings.Repeat("x", want), "-n", namespace, "get", "endpointslices", "-l=kubernetes.io/service-name="+service,
				"-o=go-template={{range .items}}{{range .endpoints}}{{if .conditions.ready}}x{{end}}{{end}}{{end}}")
		}
		c.await(t, fmt.Sprint(step.endpoints), "-n", namespace, "get", "pdb", "tidal", "-o=jsonpath={.status.currentHealthy}")
		out, err := c.try(t, `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "tidal-0"}}`,
			"kubectl", "create", "--raw=/api/v1/namespaces/"+namespace+"/pods/tidal-0/eviction?dryRun=All", "-f-")
		if (err == nil) != step.evicts || err != nil && !strings.Contains(out, "disruption budget") {
			t.Errorf("with readiness %v, the eviction of tidal-0 prints %s; want it allowed: %t", step.ready, out, step.evicts)
		}
	}
}

// These are the steps of the guide. The claims themselves can only grow with a storage driver.
func (c controlPlane) takesLargerVolumes(t *testing.T) {
	const namespace = "volumes"
	c.install(t, namespace)
	pods := []string{"-n", namespace, "get", "pods", "-o=jsonpath={.items[*].metadata.uid}"}
	before := c.run(t, "", "kubectl", pods...)
	upgrade := []string{"-n", namespace, "upgrade", "tidal", chart, "--no-hooks", "--set=storage.size=50Gi"}
	larger := `[{"op": "replace", "path": "/spec/volumeClaimTemplates/0/spec/resources/requests/storage", "value": "50Gi"}]`
	if out, err := c.try(t, "", "kubectl", "-n", namespace, "patch", "statefulset", "tidal", "--type=json", "-p", larger); err == nil {
		t.Errorf("the guide can be simpler, because a StatefulSet accepts another size now:\n%s", out)
	}
	c.run(t, "", "kubectl", "-n", namespace, "delete", "statefulset", "tidal", "--cascade=orphan")
	c.run(t, "", "helm", upgrade...)
	c.await(t, "50Gi 3", "-n", namespace, "get", "statefulset", "tidal", "-o=jsonpath={.spec.volumeClaimTemplates[0].spec.resources.requests.storage} {.status.updatedReplicas}")
	if after := c.run(t, "", "kubectl", pods...); after != before {
		t.Errorf("the pods were %s and are %s; want the same", before, after)
	}
}

// The first hook of a shrink takes votes away, so a change that the API server would refuse has to fail before it.
func (c controlPlane) refusesOtherVolumes(t *testing.T) {
	const namespace = "other-volumes"
	c.addNamespace(t, namespace)
	for n, size := range []string{"20480Mi", "1.1Gi", "1500M"} {
		release := fmt.Sprint("tidal-", n)
		upgrade := []string{"-n", namespace, "upgrade", "--install", release, chart, "--set=nonVoters.enabled=true,storage.size=" + size}
		c.run(t, "", "helm", append(upgrade, "--no-hooks", "--set=replicas=5")...)
		c.run(t, "", "helm", append(upgrade, "--dry-run=server")...)
		for _, change := range []string{"--set=storage.size=50Gi", "--set=storage.className=fast"} {
			if out, err := c.try(t, "", "helm", append(upgrade, "--timeout=1s", change)...); err == nil || !strings.Contains(out, "Resize volumes") {
				t.Errorf("from %s, %s: %v, want the way to larger volumes\n%s", size, change, err, out)
			}
		}
	}
	if jobs := c.run(t, "", "kubectl", "-n", namespace, "get", "jobs", "-o=name"); jobs != "" {
		t.Errorf("hooks have started: %s", jobs)
	}
}

// The rollout stops at its first pod, which cannot become ready. The pods that the guide deletes must return with TLS all the same.
func (c controlPlane) turnsTLSOn(t *testing.T) {
	const namespace = "tls"
	c.install(t, namespace)
	c.run(t, "", "helm", "-n", namespace, "upgrade", "tidal", chart, "--no-hooks", "--set=tls.enabled=true")
	c.await(t, "1", "-n", namespace, "get", "statefulset", "tidal", "-o=jsonpath={.status.updatedReplicas}")
	c.run(t, "", "kubectl", "-n", namespace, "delete", "pod", "-l", "app.kubernetes.io/name in (tidal,tidal-non-voter)")
	c.await(t, "tidal-tls tidal-tls tidal-tls", "-n", namespace, "get", "pods", `-o=jsonpath={.items[*].spec.volumes[?(@.name=="tls")].secret.secretName}`)
}

// Without hooks, a wrong setting stops the rollout at its first pod. The others keep the file with which they have started.
func (c controlPlane) keepsSettings(t *testing.T) {
	const namespace = "settings"
	c.install(t, namespace)
	c.run(t, "", "helm", "-n", namespace, "upgrade", "tidal", chart, "--no-hooks", "--set=config.replication.erase_within=9000h")
	c.await(t, "1", "-n", namespace, "get", "statefulset", "tidal", "-o=jsonpath={.status.updatedReplicas}")

	for name, isNew := range map[string]bool{"tidal-0": false, "tidal-1": false, "tidal-2": true} {
		var pod core.Pod
		decode(t, c.run(t, "", "kubectl", "-n", namespace, "get", "pod", name, "-o=yaml"), &pod)
		source := pod.Spec.Volumes[slices.IndexFunc(pod.Spec.Volumes, func(v core.Volume) bool { return v.Name == "config" })].DownwardAPI
		if source == nil || source.Items[0].FieldRef.FieldPath != "metadata.annotations['tidal/config']" {
			t.Fatalf("%s does not take tidal.yaml from its own annotation", name)
		}
		if file := pod.Annotations["tidal/config"]; !strings.Contains(file, "members:") || strings.Contains(file, "9000h") != isNew {
			t.Errorf("%s has the file\n%s\nwant the new setting: %t", name, file, isNew)
		}
	}
}

// The API server returns an empty log for a pod without a node, and an error for a pod that Helm has deleted.
func (c controlPlane) printsTheLogOfATest(t *testing.T) {
	const namespace = "test-log"
	c.install(t, namespace)

	var helm sync.WaitGroup
	defer helm.Wait()
	helm.Go(func() {
		out, err := c.try(t, "", "helm", "-n", namespace, "test", "tidal", "--logs")
		if err != nil || !strings.Contains(out, "POD LOGS: tidal-test") {
			t.Errorf("helm test --logs: %v\n%s", err, out)
		}
	})

	c.await(t, "pod/tidal-test", "-n", namespace, "get", "pod", "tidal-test", "-o=name")
	c.run(t, "", "kubectl", "-n", namespace, "patch", "pod", "tidal-test", "--subresource=status", "--type=merge", "-p", `{"status": {"phase": "Succeeded"}}`)
}

// If DNS fails during a shrink, the hook has to fail too, and must not take that for a first installation.
func (c controlPlane) neverSkipsTheHook(t *testing.T) {
	const namespace = "skips"
	c.install(t, namespace)
	skippable := func() int {
		// The voters' preStop hook has the same flag.
		rendered := c.run(t, "", "helm", "-n", namespace, "upgrade", "tidal", chart, "--dry-run=server", "--set=quorumWait=0s")
		return strings.Count(rendered, "--if-resolves")
	}
	if n := skippable(); n != 2 {
		t.Errorf("without a ready member, %d hooks can be skipped, want those before an upgrade and a rollback", n)
	}

	c.setReady(t, namespace, 0, "True")
	c.await(t, "1", "-n", namespace, "get", "statefulset", "tidal", "-o=jsonpath={.status.readyReplicas}")
	if n := skippable(); n != 1 {
		t.Errorf("with a ready member, %d hooks can be skipped, want only that before a rollback", n)
	}
}
