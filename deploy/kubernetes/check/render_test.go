package check

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "render the plain manifests from the chart")

// chart is the directory of the Helm chart.
const chart = "../../helm/tidal"

// need skips the test unless all programs are installed. The stage "kubernetes" of .ci/run installs them.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
}

// offline runs Helm without a cluster, and returns all that it prints.
func offline(t *testing.T, args ...string) (string, error) {
	t.Helper()
	need(t, "helm")
	cmd := exec.CommandContext(t.Context(), "helm", args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+filepath.Join(t.TempDir(), "none"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func decode(t *testing.T, text string, into any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
}

// renderPlain returns the text of each template with the values of the plain manifests, by its name.
func renderPlain(t *testing.T) map[string]string {
	t.Helper()
	source := t.TempDir()
	if err := os.CopyFS(source, os.DirFS(chart)); err != nil {
		t.Fatal(err)
	}
	write(t, source+"/templates/restore.yaml", read(t, "testdata/restore.tpl"))
	write(t, source+"/templates/_carrier.tpl", read(t, "testdata/carrier.tpl"))
	write(t, source+"/templates/tidal.yaml", `{{ include "tidal.config" . }}`)
	out, err := offline(t, "template", "tidal", source, "--namespace=tidal", "--values=testdata/plain.yaml", "--no-hooks")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// kustomize names the version of the image.
	out = strings.ReplaceAll(out, "image: tidal:plain", "image: tidal")
	files := map[string]string{}
	for _, document := range strings.Split(out, "---\n# Source: tidal/templates/")[1:] {
		name, text, _ := strings.Cut(document, "\n")
		if files[name] != "" {
			files[name] += "---\n"
		}
		files[name] += strings.TrimSpace(text) + "\n"
	}
	return files
}

// The chart is the only source. Each of its templates is a plain manifest of the same name.
func TestManifests_AreRenderedFromTheChart(t *testing.T) {
	const (
		command = "go test -C deploy/kubernetes/check -run Rendered -update"
		header  = "# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.\n"
		rules   = "monitoring/prometheusrule.yaml"
	)
	files := renderPlain(t)

	// go generate writes the alerts, so that a change of one needs no Helm.
	var got, want monitoring.PrometheusRule
	decode(t, read(t, "../"+rules), &got)
	decode(t, files[rules], &want)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s differs from the chart; run go generate ./testenv/deploy", rules)
	}
	delete(files, rules)

	for name, text := range files {
		if *update {
			write(t, "../"+name, header+text)
		}
		if read(t, "../"+name) != header+text {
			t.Errorf("%s differs from the chart; run %s", name, command)
		}
	}
	for _, pattern := range []string{"../*.yaml", "../*/*.yaml"} {
		names, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range names {
			name := strings.TrimPrefix(path, "../")
			if files[name] == "" && name != rules && name != "namespace.yaml" && filepath.Base(name) != "kustomization.yaml" {
				t.Errorf("the chart has no template for %s", name)
			}
		}
	}
}

func TestManifests_RunTheImageOfTheChart(t *testing.T) {
	var metadata struct{ AppVersion string }
	var values struct{ Image struct{ Repository string } }
	decode(t, read(t, chart+"/Chart.yaml"), &metadata)
	decode(t, read(t, chart+"/values.yaml"), &values)
	got, want := build(t, false).members.Spec.Template.Spec.Containers[0].Image, values.Image.Repository+":"+metadata.AppVersion
	if got != want {
		t.Errorf("kustomization.yaml names the image %s, and the chart %s", got, want)
	}
}
