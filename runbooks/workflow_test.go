package runbooks

import (
	"os"
	"regexp"
	"testing"
)

func TestWorkflow_UsesTheVersionOfTheChart(t *testing.T) {
	version := func(path, key string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}

		found := regexp.MustCompile(key + `: "?([\w.-]+)`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s has no %s", path, key)
		}
		return string(found[1])
	}

	workflow, chart := version("../deploy/github/drills.yaml", "TIDAL_VERSION"), version("../deploy/helm/tidal/Chart.yaml", "appVersion")
	if workflow != chart {
		t.Errorf("the example workflow installs %s, and this release is %s", workflow, chart)
	}
}
