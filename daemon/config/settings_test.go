package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestSettings_HasEveryKeyOfTheFile(t *testing.T) {
	c, err := Parse("", nil, Flags{}, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	settings := c.Settings()
	for block := range reflect.TypeFor[document]().Fields() {
		if block.Type.Kind() != reflect.Struct {
			continue
		}
		for _, key := range keysOf(block.Type) {
			key = block.Tag.Get("yaml") + "." + key
			if _, ok := settings[key]; !ok {
				t.Errorf("Settings lacks %s", key)
			}
		}
	}
}

// Each value differs from all others, so a key that shows the wrong field fails.
func TestSettings_ShowsTheValuesOfTheFile(t *testing.T) {
	const blocks = `
replication: {ack: leader, quorum_timeout: 1s, log_keep: 1MiB, pin_cap: 2MiB, pin_age: 2s, erase_within: 3s, artifact_ttl: 4s, snapshot_rate: 3MiB,
  log_segment: 4MiB, learner_promote_lag: 11, learner_promote_rounds: 12, reseed: manual, reseed_window: 5s, scrub_every: 6s, scrub_rate: 5MiB}
membership: {join_wait: 7s, learner_ttl: 8s, replace_lost: auto, replace_grace: 9s, removal_giveup: 10s}
shards: {count: 13, copies: 3, recopy_after: 11s, deadline: 20ms}
state: {cache: 64MiB, columns: 6MiB}
election: {tick: 30ms, heartbeat_ticks: 2, election_ticks: 14, transfer_when_slow: false}
forward: {connect: 12s, request: 13s, fan_out: 14s}
status: {member: 15s}
clock: {max_drift: 16s}
feeds: {retain_bytes: 7MiB, scan_workers: 15, catch_up_percent: 16, advance_interval: 40ms}
events: {retain: 2m0s, retain_bytes: 8MiB, poll_interval: 17s, safety_scan_interval: 18s}
mysql: {addr: "db:3306", database: d, user: u, password_file: /p, kubernetes: k, tls: verify, ca_file: /c, server_name: s, time_zone: UTC}
outbox: {max_bytes: 9MiB, retention: 2h0m0s}
drills: {enabled: true, max_duration: 19s}
auth: {peer_key_file: /peer, key_file: /keys}
tls: {cert_file: /cert, key_file: /key, ca_file: /ca, client_ca_file: /clients, require_client_cert: true}
metrics: {bind: "127.0.0.1:5"}
`
	const secret = "a-key-of-the-environment"
	env := map[string]string{"TIDAL_API_KEY": secret}
	text := `members: [{name: a, grpc_addr: "a:1", http_addr: "a:2"}]` + blocks
	c, err := Parse("t.yaml", []byte(text), Flags{}, func(name string) string { return env[name] })
	if err != nil {
		t.Fatal(err)
	}
	var want map[string]map[string]string
	if err := yaml.Unmarshal([]byte(blocks), &want); err != nil {
		t.Fatal(err)
	}

	got := c.Settings()
	for block, values := range want {
		for key, value := range values {
			if got[block+"."+key] != value {
				t.Errorf("%s.%s is %q, want %q", block, key, got[block+"."+key], value)
			}
		}
	}
	if strings.Contains(fmt.Sprint(got), secret) {
		t.Errorf("the settings contain the API key: %v", got)
	}
}

// A member reports the problems of its file to every client with the role read.
func TestParse_ShowsNoSecretInTheURLOfAHub(t *testing.T) {
	for _, url := range []string{"http://hub:s3cret@hub:9501", "http://hub:9501?key=s3cret"} {
		text := `{members: [{name: a, grpc_addr: "127.0.0.1:1", http_addr: "127.0.0.1:2"}], events: {cluster: c, publish: "` + url + `"}}`
		_, err := Parse("t.yaml", []byte(text), Flags{}, func(string) string { return "" })
		if err == nil || !strings.Contains(err.Error(), "events.publish") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}
