package config

import (
	"strings"
	"testing"
)

func TestParse_NamesTheReplacementOfAnOldKey(t *testing.T) {
	for text, want := range map[string]string{
		"regions: [{name: a}]":   `t.yaml:1: unknown key "regions": use members`,
		"members: [{region: a}]": `unknown key "region": use members[].name`,
		"grpc_tls: {}":           `unknown key "grpc_tls": use tls`,
		"timeouts: {}":           "replication.quorum_timeout",
		"wal: {}":                "replication.log_segment",
		"replication: {snapshot_artifact_ttl_ms: 600000}": "use replication.artifact_ttl",
		"replication: {reseed_self_restart: true}":        "use replication.reseed,",
	} {
		_, err := Parse("t.yaml", []byte(text), Flags{}, func(string) string { return "" })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
