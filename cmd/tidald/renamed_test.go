package main

import (
	"errors"
	"strings"
	"testing"
)

func TestFlagError_NamesTheReplacement(t *testing.T) {
	for line, want := range map[string]string{
		"serve --region a":        "unknown flag: --region; use --name",
		"serve --topology=t.yaml": "unknown flag: --topology; use --config",
		"serve --listen :1":       "unknown flag: --listen; use --http",
		"serve --other":           "unknown flag: --other",
		"version --region a":      "unknown flag: --region",
	} {
		root := newRoot()
		root.SetArgs(strings.Fields(line))
		err := root.Execute()
		if e, ok := errors.AsType[*exitError](err); !ok || e.code != exitUsage || err.Error() != want {
			t.Errorf("tidald %s: %v, want the usage error %q", line, err, want)
		}
	}
}
