//go:build soak

package deploy

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// documented returns the commands of the first code block of a page that contains a text.
func documented(t *testing.T, page, text string) string {
	t.Helper()
	for n, block := range strings.Split(read(t, "../../docs/"+page), "```") {
		if n%2 == 1 && strings.Contains(block, text) {
			return block
		}
	}
	t.Fatalf("%s has no block with %q", page, text)
	return ""
}

// underKubelet runs the voters of the plain manifests, and a script that can use the functions of kubelet.sh.
func (i image) underKubelet(t *testing.T, replicas int, script string) string {
	t.Helper()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	kubelet, err := filepath.Abs("kubelet.sh")
	if err != nil {
		t.Fatal(err)
	}
	set, _, config := plainManifests(t)
	path := set.Spec.Template.Spec.Containers[0].ReadinessProbe.HTTPGet.Path
	return i.run(t, fmt.Sprintf("READINESS=%s; source %q\n%s", path, kubelet, script), set.pods(replicas, config)...)
}

// The commands of the manual and the hooks of the chart run in pods without a shell and with a read-only root.
func TestSoak_Kubernetes(t *testing.T) {
	i := buildImage(t)
	t.Run("shrink and grow", i.shrinkAndGrow)
	t.Run("lost majority", i.lostMajority)
	t.Run("hooks with TLS", i.hooksWithTLS)
	t.Run("failed changes", i.failedChanges)
}

// Five voters shrink to three while a client uses the Service, although the last one leads and holds shards. Then one of the
// removed names returns, the replicas are lowered without any preparation, and that pod returns with its old volume.
func (i image) shrinkAndGrow(t *testing.T) {
	out := i.underKubelet(t, 5, `
		ctl() { in_pod tidal-0 tidalctl "$@"; }
		ctl members scale tidal --voters 5 --confirm=tidal --timeout 3m
		call tidal-0 /collections/archive -X PUT -d '{"sharded":true}' | grep 'status=20'
		call tidal-0 /items -d '{"collection":"archive","id":"first"}' --retry 10 | grep 'status=20'
		ctl wait healthy --timeout 2m
		ctl promote tidal-4 --yes
		await_endpoints tidal-{0..4}
		client > /run/requests & load=$!
		REPLICAS=3
		`+documented(t, "reference/chart.md", "--prepare")+`
		touch /run/stop; wait $load
		sed 's/^/request /' /run/requests
		echo "after the shrink: $(ctl members list -o name | sort | xargs)"

		set_replicas 4
		ctl members scale tidal --voters 4 --confirm=tidal --timeout 3m
		echo "after the return: $(ctl members list -o name | sort | xargs)"

		delete_pod tidal-3
		ctl status || echo "status exits with $?"
		ctl members scale tidal --voters 3 --confirm=tidal --timeout 3m
		echo "after the repair: $(ctl members list -o name | sort | xargs)"

		set_replicas 4
		ctl members scale tidal --voters 4 --confirm=tidal --timeout 8s 2>&1 || true
		echo "with its old volume: $(ls /run/ready | xargs)"
		`+documented(t, "operate/kubernetes.md", "delete pod tidal-3")+`
		await_endpoints tidal-{0..3}`)
	requests := regexp.MustCompile(`(?m)^request .*\n`)
	for _, request := range requests.FindAllString(out, -1) {
		if !strings.Contains(request, " status=20") || strings.Contains(request, `"degraded":true`) {
			t.Errorf("the shrink failed a %s", request)
		}
	}
	rest := requests.ReplaceAllString(out, "")
	t.Logf("%d requests\n%s", len(requests.FindAllString(out, -1)), rest)
	for _, want := range []string{
		"request tidal-4 ", "after the shrink: tidal-0 tidal-1 tidal-2\n", "after the return: tidal-0 tidal-1 tidal-2 tidal-3\n",
		"member_unreachable  tidal-3", "after the repair: tidal-0 tidal-1 tidal-2\n",
		"it needs an empty volume", "with its old volume: tidal-0 tidal-1 tidal-2\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// Two of three volumes are lost. The last member leaves the Service but serves reads, and the steps of the guide bring all back.
func (i image) lostMajority(t *testing.T) {
	out := i.underKubelet(t, 3, `
		in_pod tidal-0 tidalctl wait healthy --timeout 2m
		in_pod tidal-0 tidalctl status
		call tidal-0 /items -d '{"id":"kept"}'
		await_endpoints tidal-{0..2}
		for pod in tidal-1 tidal-2; do take_away $pod; done
		for pod in tidal-1 tidal-2; do lose_disk $pod; start $pod; done
		await_endpoints
		echo "without a majority: $(call tidal-0 /items/kept)"
		in_pod tidal-0 tidalctl members scale tidal --voters 3 --prepare --confirm=tidal --timeout 1s 2>&1 || echo "the hook exits with $?"
		`+documented(t, "operate/kubernetes.md", "recover plan")+`
		`+documented(t, "operate/kubernetes.md", "recover apply")+`
		await_endpoints tidal-{0..2}
		echo "afterwards: $(call tidal-2 /items/kept)"`)
	t.Log(out)
	for _, want := range []string{`without a majority: .*status=200`, `the hook exits with 124`, `afterwards: .*status=200`} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// rendered returns the workloads of the chart by their names, its tidal.yaml, and the names in the certificate of the members.
func rendered(t *testing.T, settings string) (workloads map[string]workload, config string, hosts []string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "helm", "template", "tidal", files+"helm/tidal", "--set="+settings,
		"--api-versions=batch/v1/Job", "--kubeconfig="+filepath.Join(t.TempDir(), "none"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	workloads = map[string]workload{}
	for document := range strings.SplitSeq(string(out), "\n---\n") {
		var w workload
		var other struct {
			Spec struct {
				DNSNames []string `yaml:"dnsNames"`
			}
		}
		for _, into := range []any{&w, &other} {
			if err := yaml.Unmarshal([]byte(document), into); err != nil {
				t.Fatal(err)
			}
		}
		if len(w.Spec.Template.Spec.Containers) > 0 {
			workloads[w.Metadata.Name] = w
		}
		hosts = append(hosts, other.Spec.DNSNames...)
	}
	return workloads, workloads["tidal"].Spec.Template.Metadata.Annotations["tidal/config"], hosts
}

// tlsSecret returns the files of a Secret at dir: an authority, and a certificate of it for hosts.
func tlsSecret(t *testing.T, dir string, hosts ...string) map[string]string {
	t.Helper()
	const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", request+"-subj /CN=ca -keyout ca.key -out ca.crt; "+
		request+`-subj /CN=leaf -CA ca.crt -CAkey ca.key -addext "subjectAltName=$0" -keyout tls.key -out tls.crt`, "DNS:"+strings.Join(hosts, ",DNS:"))
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	secret := map[string]string{}
	for _, name := range []string{"ca.crt", "tls.crt", "tls.key"} {
		secret[dir+"/"+name] = read(t, filepath.Join(cmd.Dir, name))
	}
	return secret
}

// Members start and join with the certificate that the chart asks for, and require certificates of clients. The hooks pass, also
// the first one under Argo CD, which runs before any member or Secret exists.
func (i image) hooksWithTLS(t *testing.T) {
	for _, tool := range []string{"helm", "openssl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
	workloads, config, hosts := rendered(t, "tls.enabled=true,tls.certManager.enabled=true,tls.clientSecretName=clients,replicas=4,nonVoters.enabled=true,nonVoters.replicas=1")
	run := func(job string) string {
		return "in_pod hook " + strings.Join(workloads[job].Spec.Template.Spec.Containers[0].Command, " ") + "\n"
	}
	hook := workloads["tidal-after"].pod("hook", "")
	hook.args = []string{"--version"} // The script runs the commands.

	first := hook
	first.files = map[string]string{"/etc/nsswitch.conf": "hosts: files\n"}
	if out := i.run(t, run("tidal-before-upgrade"), first); !strings.Contains(out, "no member is running") {
		t.Errorf("before the first installation, the hook prints\n%s", out)
	}

	pods := append(append(workloads["tidal"].pods(4, config), workloads["tidal-non-voter"].pods(1, config)...), hook)
	for _, secret := range []map[string]string{tlsSecret(t, "/run/tidal/tls", hosts...), tlsSecret(t, "/run/tidal/client", "operator")} {
		for _, p := range pods {
			for path, text := range secret {
				if p.name != hook.name || !strings.HasPrefix(path, "/run/tidal/tls/tls.") {
					p.files[path] = text
				}
			}
		}
	}
	out := i.run(t, run("tidal-after")+run("tidal-before-upgrade")+run("tidal-before-rollback")+"in_pod tidal-non-voter-0 tidalctl status", pods...)
	if strings.Count(out, "4 of 4 voters up") != 4 || strings.Count(out, "can be changed now") != 2 {
		t.Errorf("the hooks and the status print\n%s", out)
	}
}

// The first hook refuses a wrong setting without any Secret, and that of a rollback passes while pods have addresses but no members.
func (i image) failedChanges(t *testing.T) {
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is not installed")
	}
	for _, c := range []struct{ job, settings, want string }{
		{"tidal-check-settings", "tls.enabled=true,config.replication.erase_within=24h", "ok, 3 members\nexit 0"},
		{"tidal-check-settings", "config.replication.erase_within=9000h", `(?s)erase_within.*exit [1-9]`},
		{"tidal-before-rollback", "hooks.timeout=4s", `no member responds.*\nexit 0`},
	} {
		workloads, _, _ := rendered(t, c.settings)
		template := workloads[c.job].Spec.Template
		hook := workloads[c.job].pod("hook", template.Metadata.Annotations["tidal/config"])
		hook.args = []string{"--version"} // The script runs the command.
		hook.names = []string{"tidal-peers", "tidal-0.tidal-peers", "tidal-1.tidal-peers", "tidal-2.tidal-peers"}

		command := strings.Join(template.Spec.Containers[0].Command, " ")
		out := i.run(t, "code=0; in_pod hook "+command+" 2>&1 || code=$?; echo exit $code", hook)
		if !regexp.MustCompile(c.want).MatchString(out) {
			t.Errorf("with %s, %s prints\n%s\nwant %q", c.settings, c.job, out, c.want)
		}
	}
}
