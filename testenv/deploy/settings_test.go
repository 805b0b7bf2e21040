package deploy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Go takes the length of the listen queue from /proc/sys/net/core/somaxconn, and uses 128 if it cannot read that file.
func TestUnit_LeavesTheListenQueueAlone(t *testing.T) {
	t.Parallel()
	for line := range strings.Lines(read(t, files+"systemd/tidald.service")) {
		if strings.HasPrefix(line, "ProcSubset=pid") {
			t.Error("ProcSubset=pid hides /proc/sys, which cuts the listen queue to 128 connections")
		}
	}
}

// Builds that write one tag at the same time conflict, and no registry has the tag.
func TestCompose_BuildsTheImageOnce(t *testing.T) {
	t.Parallel()
	var doc struct {
		Services map[string]struct {
			Image      string
			Build      any
			PullPolicy string `yaml:"pull_policy"`
		}
	}
	decode(t, files+"container/compose.yaml", &doc)
	builds := 0
	for name, s := range doc.Services {
		if s.Image != "tidal:dev" {
			continue
		}
		if s.Build != nil {
			builds++
		}
		if s.PullPolicy != "never" {
			t.Errorf("%s would pull %s from a registry", name, s.Image)
		}
	}
	if builds != 1 {
		t.Errorf("%d services build the image, want 1", builds)
	}
}

// The stage "platforms" has its own list, because it compiles one platform in each turn and needs no goreleaser.
func TestCI_CompilesEveryPlatformOfARelease(t *testing.T) {
	t.Parallel()
	var config struct {
		Builds []struct{ Targets []string }
	}
	decode(t, "../../goreleaser.yaml", &config)
	var released []string
	for _, b := range config.Builds {
		released = append(released, b.Targets...)
	}
	slices.Sort(released)
	released = slices.Compact(released)
	found := regexp.MustCompile(`platforms=\(([a-z0-9/ ]+)\)`).FindStringSubmatch(read(t, "../../.ci/stages.sh"))
	if found == nil {
		t.Fatal(".ci/stages.sh has no list of platforms")
	}
	compiled := strings.Fields(strings.ReplaceAll(found[1], "/", "_"))
	slices.Sort(compiled)
	if !slices.Equal(compiled, released) {
		t.Errorf("CI compiles %v, but a release has %v", compiled, released)
	}
}
