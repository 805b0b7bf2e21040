package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

const three = `members:
  - name: us-east
    grpc_addr: 127.0.0.1:9601
    http_addr: 127.0.0.1:9501
  - name: us-west
    grpc_addr: 127.0.0.1:9602
    http_addr: 127.0.0.1:9502
  - {name: ap-south, grpc_addr: "127.0.0.1:9603", http_addr: "127.0.0.1:9503"}
`

func none(string) string { return "" }

func env(kv ...string) func(string) string {
	return func(key string) string {
		for i := 0; i < len(kv); i += 2 {
			if kv[i] == key {
				return kv[i+1]
			}
		}
		return ""
	}
}

func TestParse_Defaults(t *testing.T) {
	c, err := Parse("t.yaml", []byte(three), Flags{Name: "us-west"}, none)
	if err != nil {
		t.Fatal(err)
	}
	want := &Config{
		File: "t.yaml", lines: c.lines, Name: "us-west", DataDir: "tidal-data",
		Members: []Member{
			{Name: "us-east", GRPCAddr: "127.0.0.1:9601", HTTPAddr: "127.0.0.1:9501"},
			{Name: "us-west", GRPCAddr: "127.0.0.1:9602", HTTPAddr: "127.0.0.1:9502"},
			{Name: "ap-south", GRPCAddr: "127.0.0.1:9603", HTTPAddr: "127.0.0.1:9503"},
		},
		Declared: true, Topology: c.Topology,
		HTTPBind: "127.0.0.1:9502", GRPCBind: "127.0.0.1:9602",
		Replication: Replication{
			Ack: "quorum", QuorumTimeout: 3 * time.Second,
			LogKeep: 256 << 20, PinCap: 4 << 30, PinAge: 30 * time.Minute, ArtifactTTL: 10 * time.Minute, EraseWithin: 7 * 24 * time.Hour,
			PromoteLag: 1024, PromoteRounds: 3,
			Reseed: "auto", ReseedWindow: 30 * time.Second, ScrubEvery: 24 * time.Hour, ScrubRate: 20 << 20,
		},
		Membership: Membership{
			Bootstrap: "auto", JoinWait: 4 * time.Second, LearnerTTL: 15 * time.Minute, ReplaceLost: "auto", ReplaceGrace: 10 * time.Second, RemovalGiveup: 10 * time.Minute,
		},
		Shards:   Shards{Count: 8, RecopyAfter: 10 * time.Minute, Deadline: time.Second},
		State:    State{Cache: 32 << 20, Columns: 512 << 20},
		Election: Election{Tick: 100 * time.Millisecond, HeartbeatTicks: 1, ElectionTicks: 10},
		Forward:  Forward{Connect: time.Second, Request: 5 * time.Second, FanOut: 2 * time.Second},
		Status:   Status{Member: 500 * time.Millisecond},
		Clock:    Clock{MaxDrift: 500 * time.Millisecond},
		Feeds:    Feeds{RetainBytes: 12 << 30, CatchUpPercent: 10, AdvanceInterval: 100 * time.Millisecond},
		Events:   Events{Retain: 7 * 24 * time.Hour, RetainBytes: 4 << 30, MySQL: MySQL{Poll: time.Second, Scan: 30 * time.Second}},
		Outbox:   Outbox{MaxBytes: 64 << 20, Retention: 7 * 24 * time.Hour},
		Drills:   Drills{MaxDuration: 15 * time.Minute},
		HTTP:     HTTP{IdleTimeout: 2 * time.Minute},
	}
	if !reflect.DeepEqual(c, want) {
		t.Errorf("got %+v\nwant %+v", c, want)
	}
	if c.Self() != want.Members[1] {
		t.Errorf("self is %+v", c.Self())
	}
}

func TestParse_Whole(t *testing.T) {
	text := `
members:
  - {name: a, grpc_addr: "a.example:1", http_addr: "a.example:2", grpc_bind: "10.0.0.1:3", http_bind: ":4"}
replication:
  {ack: leader, quorum_timeout: 1s, log_keep: 1MiB, pin_cap: 3GiB, pin_age: 1m, artifact_ttl: 2m, snapshot_rate: 64 KiB, log_segment: 8MiB,
   learner_promote_lag: 10, learner_promote_rounds: 5, reseed: manual, reseed_window: 1m, scrub_every: 1h, scrub_rate: 0, erase_within: 2h}
membership: {bootstrap: manual, join_wait: 2s, learner_ttl: 1h, replace_lost: manual, replace_grace: 20s, removal_giveup: 1m}
shards: {count: 16, copies: 3, recopy_after: 1h, deadline: 2s}
state: {cache: 1GiB, columns: 2GiB}
election: {tick: 20ms, heartbeat_ticks: 2, election_ticks: 15}
forward: {connect: 2s, request: 3s, fan_out: 4s}
status: {member: 1s}
clock: {max_drift: 1s}
outbox: {max_bytes: 2MiB, retention: 3h}
drills: {enabled: true, max_duration: 1m}
auth: {peer_key_file: peer.key, key_file: /etc/tidal/keys}
tls: {cert_file: c.pem, key_file: k.pem, ca_file: ca.pem, client_ca_file: /etc/clients.pem, require_client_cert: true}
metrics: {bind: "127.0.0.1:5"}
http: {idle_timeout: 11m, drain: 20s}
`
	c, err := Parse("/etc/tidal/t.yaml", []byte(text), Flags{}, none)
	if err != nil {
		t.Fatal(err)
	}
	want := &Config{
		File: "/etc/tidal/t.yaml", lines: c.lines, Name: "a", DataDir: "tidal-data",
		Members:  []Member{{Name: "a", GRPCAddr: "a.example:1", HTTPAddr: "a.example:2", GRPCBind: "10.0.0.1:3", HTTPBind: ":4"}},
		Declared: true, Topology: c.Topology,
		HTTPBind: ":4", GRPCBind: "10.0.0.1:3", MetricsBind: "127.0.0.1:5",
		Replication: Replication{
			Ack: "leader", QuorumTimeout: time.Second,
			LogKeep: 1 << 20, PinCap: 3 << 30, PinAge: time.Minute, ArtifactTTL: 2 * time.Minute, SnapshotRate: 64 << 10, LogSegment: 8 << 20,
			PromoteLag: 10, PromoteRounds: 5,
			Reseed: "manual", ReseedWindow: time.Minute, ScrubEvery: time.Hour, EraseWithin: 2 * time.Hour,
		},
		Membership: Membership{Bootstrap: "manual", JoinWait: 2 * time.Second, LearnerTTL: time.Hour, ReplaceLost: "manual", ReplaceGrace: 20 * time.Second, RemovalGiveup: time.Minute},
		Shards:     Shards{Count: 16, Copies: 3, RecopyAfter: time.Hour, Deadline: 2 * time.Second},
		State:      State{Cache: 1 << 30, Columns: 2 << 30},
		Election:   Election{Tick: 20 * time.Millisecond, HeartbeatTicks: 2, ElectionTicks: 15},
		Forward:    Forward{Connect: 2 * time.Second, Request: 3 * time.Second, FanOut: 4 * time.Second},
		Status:     Status{Member: time.Second},
		Clock:      Clock{MaxDrift: time.Second},
		Feeds:      Feeds{RetainBytes: 12 << 30, CatchUpPercent: 10, AdvanceInterval: 100 * time.Millisecond},
		Events:     Events{Retain: 7 * 24 * time.Hour, RetainBytes: 4 << 30, MySQL: MySQL{Poll: time.Second, Scan: 30 * time.Second}},
		Outbox:     Outbox{MaxBytes: 2 << 20, Retention: 3 * time.Hour},
		Drills:     Drills{Enabled: true, MaxDuration: time.Minute},
		HTTP:       HTTP{IdleTimeout: 11 * time.Minute, Drain: 20 * time.Second},
		Auth:       Auth{PeerKeyFile: "/etc/tidal/peer.key", KeyFile: "/etc/tidal/keys"},
		TLS:        TLS{CertFile: "/etc/tidal/c.pem", KeyFile: "/etc/tidal/k.pem", CAFile: "/etc/tidal/ca.pem", ClientCAFile: "/etc/clients.pem", RequireClientCert: true},
	}
	if !reflect.DeepEqual(c, want) {
		t.Errorf("got %+v\nwant %+v", c, want)
	}
}

// A flag goes before the environment, that before the file.
func TestParse_Precedence(t *testing.T) {
	text := three + "metrics: {bind: \"127.0.0.1:1\"}\n"
	all := env("TIDAL_NAME", "us-east", "TIDAL_REGION", "ap-south", "TIDAL_DATA_DIR", "/e", "TIDAL_HTTP", "127.0.0.1:2",
		"TIDAL_GRPC", "127.0.0.1:3", "TIDAL_METRICS", "127.0.0.1:4")
	for _, tc := range []struct {
		name                          string
		flags                         Flags
		env                           func(string) string
		who, dir, http, grpc, metrics string
	}{
		{"file", Flags{Name: "us-west"}, none, "us-west", "tidal-data", "127.0.0.1:9502", "127.0.0.1:9602", "127.0.0.1:1"},
		{"environment", Flags{}, all, "us-east", "/e", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"},
		{"region", Flags{}, env("TIDAL_REGION", "ap-south"), "ap-south", "tidal-data", "127.0.0.1:9503", "127.0.0.1:9603", "127.0.0.1:1"},
		{"flags", Flags{Name: "us-west", DataDir: "/f", HTTP: "127.0.0.1:5", GRPC: "127.0.0.1:6", Metrics: "127.0.0.1:7"}, all, "us-west", "/f", "127.0.0.1:5", "127.0.0.1:6", "127.0.0.1:7"},
	} {
		c, err := Parse("t.yaml", []byte(text), tc.flags, tc.env)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		if c.Name != tc.who || c.DataDir != tc.dir || c.HTTPBind != tc.http || c.GRPCBind != tc.grpc || c.MetricsBind != tc.metrics {
			t.Errorf("%s: got %+v", tc.name, c)
		}
	}
}

func TestParse_Alone(t *testing.T) {
	for _, tc := range []struct {
		name       string
		flags      Flags
		env        func(string) string
		want       Member
		http, grpc string
	}{
		{"nothing said", Flags{}, none, Member{Name: "tidal", GRPCAddr: "127.0.0.1:9601", HTTPAddr: "127.0.0.1:9501"}, "127.0.0.1:9501", "127.0.0.1:9601"},
		{"named", Flags{Name: "n1", HTTP: "[::1]:80"}, none, Member{Name: "n1", GRPCAddr: "127.0.0.1:9601", HTTPAddr: "[::1]:80"}, "[::1]:80", "127.0.0.1:9601"},
		{"open to all", Flags{HTTP: "0.0.0.0:80"}, env("TIDAL_API_KEY", "secret"), Member{Name: "tidal", GRPCAddr: "127.0.0.1:9601", HTTPAddr: "127.0.0.1:80"}, "0.0.0.0:80", "127.0.0.1:9601"},
	} {
		c, err := Parse("", nil, tc.flags, tc.env)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		if c.Self() != tc.want || c.HTTPBind != tc.http || c.GRPCBind != tc.grpc || c.File != "" {
			t.Errorf("%s: got %+v", tc.name, c)
		}
		if strings.Contains(fmt.Sprintf("%v %+v", c, c), "secret") {
			t.Errorf("%s: the key is printed", tc.name)
		}
	}
}

func TestParse_Refuses(t *testing.T) {
	named := func(more string) string { return three + more }
	for _, tc := range []struct {
		name  string
		text  string
		flags Flags
		env   func(string) string
		want  []string // one problem each
	}{
		{"no member", "drills: {enabled: true}", Flags{Name: "a"}, none, []string{"t.yaml: members: none is declared"}},
		{"empty", "", Flags{}, none, []string{"t.yaml: members: none is declared"}},
		{"no YAML", "members: [", Flags{}, none, []string{"t.yaml:1: "}},
		{"two documents", three + "---\nmembers: []\n", Flags{Name: "us-east"}, none, []string{"t.yaml: the file holds more than one document"}},
		{"which", three, Flags{}, none, []string{"--name: is required: which member of t.yaml is this? It lists us-east, us-west, ap-south"}},
		{"unknown name that is near none", three, Flags{Name: "mars"}, none, []string{`--name: t.yaml declares no member "mars". It lists us-east, us-west, ap-south. To join as a new member, use --seed, --advertise-grpc and --advertise-http`}},
		{"unknown name", three, Flags{Name: "us-eats"}, none, []string{`--name: t.yaml declares no member "us-eats": did you mean "us-east"? It lists us-east, us-west, ap-south. To join as a new member, use --seed, --advertise-grpc and --advertise-http`}},
		{"unknown keys", named("elections: {}\nelection:\n  tik: 1s\nzzzzzz: {}\n"), Flags{Name: "us-east"}, none, []string{
			`t.yaml:9: unknown key "elections": did you mean "election"?`,
			`t.yaml:11: unknown key "tik": did you mean "tick"?`,
			`t.yaml:12: unknown key "zzzzzz"`,
		}},
		{"key twice", named("drills: {enabled: true}\ndrills: {enabled: false}\n"), Flags{Name: "us-east"}, none, []string{`t.yaml:10: mapping key "drills" already defined at line 9`}},
		{"types", named("election: {tick: 20, heartbeat_ticks: x}\nclock: {max_drift: 1s5}\nforward: []\n"), Flags{Name: "us-east"}, none, []string{
			`t.yaml:9: "20" is not a duration: expected a number with its unit, like 500ms or 3s`,
			"t.yaml:9: `x` is not of type int",
			`t.yaml:10: "1s5" is not a duration`,
			"t.yaml:11: a seq is not a mapping of keys to values",
		}},
		{"ranges", named("election: {tick: 1h}\nclock: {max_drift: -1s}\nreplication: {ack: local}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: election.tick: is 1h0m0s; expected 1ms to 10s",
			"t.yaml:10: clock.max_drift: is -1s; expected 1ms to 1m0s",
			`t.yaml:11: replication.ack: is "local"; expected quorum or leader`,
		}},
		{"heartbeat above election", named("election:\n  heartbeat_ticks: 20\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:10: election.election_ticks: is 10; it must be above election.heartbeat_ticks, which is 20",
		}},
		{"heartbeat near election", named("election:\n  heartbeat_ticks: 3\n  election_ticks: 14\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:11: election.election_ticks: is 14; it must be at least 5 times election.heartbeat_ticks, which is 3",
		}},
		{"election timeout too short", named("election: {tick: 2ms, election_ticks: 20}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: election.election_ticks: is 20; with election.tick, which is 2ms, a member campaigns after 40ms without a leader; expected 50ms to 1m0s",
		}},
		{"election timeout too long", named("election: {tick: 10s}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: election.election_ticks: is 10; with election.tick, which is 10s, a member campaigns after 1m40s without a leader; expected 50ms to 1m0s",
		}},
		{"join that ends after its request", named("membership: {join_wait: 5s}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: forward.request: is 5s; it must be above membership.join_wait, which is 5s",
		}},
		{"connection that takes longer than its request", named("forward: {connect: 5s}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: forward.request: is 5s; it must be above forward.connect, which is 5s",
		}},
		{"sizes and rates of next to nothing", named("replication: {log_segment: 1KiB, snapshot_rate: 1B, scrub_rate: 10KiB, scrub_every: 1ms}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: replication.log_segment: is 1KiB; expected 64KiB to 1GiB, or 0", "t.yaml:9: replication.snapshot_rate: is 1B; expected 64KiB to 1TiB, or 0",
			"t.yaml:9: replication.scrub_rate: is 10KiB; expected 64KiB to 1TiB, or 0", "t.yaml:9: replication.scrub_every: is 1ms; expected 100ms to 8784h0m0s, or 0",
		}},
		{"log that is kept for no member", named("replication: {pin_cap: 1MiB}\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:9: replication.pin_cap: is 1MiB; it must be at least replication.log_keep, which is 256MiB",
		}},
		{"one port twice", named("metrics: {bind: \":9501\"}\n"), Flags{Name: "us-east", GRPC: "localhost:9501"}, none, []string{
			"t.yaml:2: grpc_bind: 127.0.0.1:9501 conflicts with this member's listener at 127.0.0.1:9501 (http_bind)",
			"t.yaml:2: metrics.bind: :9501 conflicts with this member's listener at 127.0.0.1:9501 (http_bind)",
			"t.yaml:2: metrics.bind: :9501 conflicts with this member's listener at 127.0.0.1:9501 (grpc_bind)",
		}},
		{"a seed with TLS", three, Flags{Name: "d", Seeds: []string{"https://a:1"}, AdvertiseGRPC: "127.0.0.1:3", AdvertiseHTTP: "127.0.0.1:4"}, none, []string{
			"--seed: https://a:1 needs TLS, and this member has no certificate (tls.cert_file)",
		}},
		{"forwarded request too short", named("replication:\n  quorum_timeout: 5s\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:10: forward.request: is 5s; it must be above replication.quorum_timeout, which is 5s",
		}},
		{"twice", strings.NewReplacer("us-west", "us-EAST", "9602", "9601", "9503", "9501").Replace(three), Flags{Name: "us-east"}, none, []string{
			"t.yaml:5: members[1].name: us-EAST is taken on line 2",
			"t.yaml:6: members[1].grpc_addr: 127.0.0.1:9601 is taken on line 3",
			"t.yaml:8: members[2].http_addr: 127.0.0.1:9501 is taken on line 4",
		}},
		{"malformed", "members:\n  - name: a b\n    grpc_addr: host\n    http_addr: 0.0.0.0:80\n  - name: c\n    grpc_addr: c:0\n    http_bind: x_y:1\n", Flags{Name: "c"}, none, []string{
			`t.yaml:2: members[0].name: is "a b"; expected letters`,
			`t.yaml:3: members[0].grpc_addr: "host" is not an address: expected HOST:PORT`,
			`t.yaml:4: members[0].http_addr: "0.0.0.0:80": others cannot connect to 0.0.0.0`,
			`t.yaml:5: members[1].http_addr: is required: HOST:PORT`,
			`t.yaml:6: members[1].grpc_addr: "c:0": the port is "0"; expected 1 to 65535`,
			`t.yaml:5: auth.key_file: HTTP would listen at x_y:1`,
		}},
		{"open without keys", "members: [{name: a, grpc_addr: \"a:1\", http_addr: \"10.0.0.1:2\"}]", Flags{}, none, []string{
			"t.yaml:1: auth.key_file: HTTP would listen at 10.0.0.1:2, which is reachable from other hosts, without an API key: specify a key file here, set TIDAL_API_KEY, require client certificates (tls.require_client_cert), or listen at 127.0.0.1 (http_bind, --http)",
			"t.yaml:1: auth.peer_key_file: peers would be served at 0.0.0.0:1, which is reachable from other hosts, without a peer key: specify a peer key file",
		}},
		{"half of a pair", named("tls: {cert_file: c.pem}\n"), Flags{Name: "us-east"}, none, []string{"t.yaml:9: tls.key_file: is required with tls.cert_file, which is c.pem"}},
		{"the other half", named("tls: {key_file: k.pem}\n"), Flags{Name: "us-east"}, none, []string{"t.yaml:9: tls.cert_file: is required with tls.key_file, which is k.pem"}},
		{"certificates of clients alone", named("tls:\n  ca_file: ca.pem\n  require_client_cert: true\n"), Flags{Name: "us-east"}, none, []string{
			"t.yaml:10: tls.ca_file: has no effect without", "t.yaml:11: tls.require_client_cert: has no effect without",
		}},
		{"client certificates without an authority", named("tls: {cert_file: c, key_file: k, require_client_cert: true}\n"), Flags{Name: "us-east"}, none, []string{"t.yaml:9: tls.require_client_cert: needs the CA that signs client certificates"}},
		{"API keys without a peer key", named("auth: {key_file: keys}\n"), Flags{Name: "us-east"}, none, []string{"t.yaml:9: auth.peer_key_file: is required when API keys are enabled"}},
		{"open by flag", three, Flags{Name: "us-east", HTTP: ":80"}, env("TIDAL_GRPC", "nonsense", "TIDAL_METRICS", "x"), []string{
			`TIDAL_GRPC: "nonsense" is not an address`, `TIDAL_METRICS: "x" is not an address`,
			"t.yaml:2: auth.key_file: HTTP would listen at :80", "t.yaml:2: auth.peer_key_file: peers would be served at nonsense",
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, err := Parse("t.yaml", []byte(tc.text), tc.flags, tc.env)
			e, ok := errors.AsType[*InvalidError](err)
			if !ok {
				t.Fatalf("got %+v, %v; want an InvalidError", c, err)
			}
			if len(e.Problems) != len(tc.want) {
				t.Errorf("%d problems, want %d:\n%v", len(e.Problems), len(tc.want), err)
			}
			for _, want := range tc.want {
				if !strings.Contains("\n"+err.Error(), "\n"+want) {
					t.Errorf("no %q in\n%v", want, err)
				}
			}
		})
	}
}

// A member on localhost needs no keys.
func TestParse_LocalhostIsLoopback(t *testing.T) {
	text := "members: [{name: a, grpc_addr: \"localhost:1\", http_addr: \"localhost:2\"}]\nmetrics: {bind: \"localhost:3\"}"
	c, err := Parse("t.yaml", []byte(text), Flags{}, none)
	if err != nil {
		t.Fatal(err)
	}
	if c.GRPCBind != "127.0.0.1:1" || c.HTTPBind != "127.0.0.1:2" || c.MetricsBind != "127.0.0.1:3" {
		t.Errorf("listens at %s, %s and %s, want 127.0.0.1", c.GRPCBind, c.HTTPBind, c.MetricsBind)
	}
}

func TestBind(t *testing.T) {
	for _, tc := range []struct{ bind, addr, want string }{
		{"10.0.0.1:5", "anything.example:1", "10.0.0.1:5"},
		{":5", "10.0.0.1:1", ":5"},
		{"", "10.0.0.1:1", "10.0.0.1:1"},
		{"", "127.0.0.1:1", "127.0.0.1:1"},
		{"", "[fd00::1]:1", "[fd00::1]:1"},
		{"", "a.example:1", "0.0.0.0:1"},
		{"", "localhost:1", "127.0.0.1:1"},
		{"", "LocalHost.:1", "127.0.0.1:1"},
		{"localhost:2", "a.example:1", "127.0.0.1:2"},
		{"", "localhost.example:1", "0.0.0.0:1"},
		{"", "pod-0.svc.cluster.local.:1", "0.0.0.0:1"},
	} {
		if got, err := Bind(tc.bind, tc.addr); got != tc.want || err != nil {
			t.Errorf("bind %q, advertised %q: %q, %v; want %q", tc.bind, tc.addr, got, err, tc.want)
		}
	}
	for _, bad := range []string{"", "a", "a:", ":1", "a:x", "a:65536", "a:01", "a:-1", "a b:1", "-a:1", "a..b:1", "::1:1", "0.0.0.0:1", "[::]:1"} {
		if got, err := Bind("", bad); err == nil {
			t.Errorf("%q: got %q, want an error", bad, got)
		}
	}
}

func TestTopologyDigest(t *testing.T) {
	ms := []Member{{Name: "a", GRPCAddr: "h:1", HTTPAddr: "h:2"}, {Name: "b", GRPCAddr: "h:3", HTTPAddr: "h:4"}}
	d := TopologyDigest(ms)
	if got := fmt.Sprintf("%x", d); got != "b8d8056ca55a8e8e2e1826784d17851a32f8b0f6a68be586651293288be1c166" {
		t.Errorf("digest is %s: members of two releases would not find together", got)
	}
	if TopologyDigest([]Member{ms[1], ms[0]}) == d {
		t.Error("the order does not count")
	}
	local := []Member{{Name: "a", GRPCAddr: "H:1", HTTPAddr: "h:2", GRPCBind: "0.0.0.0:1", HTTPBind: ":2"}, ms[1]}
	if TopologyDigest(local) != d {
		t.Error("where a member listens counts, or how a host is written")
	}
	if TopologyDigest([]Member{{Name: "a", GRPCAddr: "h:1h", HTTPAddr: ":2"}, ms[1]}) == d {
		t.Error("fields run into each other")
	}
}

func TestLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "t.yaml")
	if err := os.WriteFile(path, []byte(three), 0o600); err != nil {
		t.Fatal(err)
	}
	if c, err := Load(Flags{Name: "us-east"}, env("TIDAL_CONFIG", path)); err != nil || len(c.Members) != 3 {
		t.Errorf("got %+v, %v", c, err)
	}
	if c, err := Load(Flags{}, none); err != nil || c.Name != "tidal" {
		t.Errorf("got %+v, %v", c, err)
	}
	_, err := Load(Flags{Config: path + "x"}, none)
	if _, ok := errors.AsType[*InvalidError](err); !ok {
		t.Errorf("got %v, want an InvalidError", err)
	}
	if err := os.Truncate(path, maxFileBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(Flags{Config: path}, none); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("got %v, want a size", err)
	}
}

// The list of keys that suggestions are made from is that of the file.
func TestKeys(t *testing.T) {
	want := map[string]bool{}
	var walk func(reflect.Type)
	walk = func(rt reflect.Type) {
		if reflect.PointerTo(rt).Implements(reflect.TypeFor[yaml.Unmarshaler]()) {
			return
		}
		switch rt.Kind() {
		case reflect.Slice:
			walk(rt.Elem())
		case reflect.Struct:
			for i := range rt.NumField() {
				want[rt.Field(i).Tag.Get("yaml")] = true
				walk(rt.Field(i).Type)
			}
		}
	}
	walk(reflect.TypeFor[document]())
	got := map[string]bool{}
	for _, k := range keys() {
		got[k] = true
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func TestParse_Events(t *testing.T) {
	t.Parallel()
	const members = "members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\nevents:\n"
	for text, want := range map[string]string{
		"  cluster: carts\n  publish: http://hub:9501":                                              "",
		"  cluster: carts\n  labels: {region: eu}\n  publish: [{url: 'http://hub:1', key_file: k}]": "",
		"  publish: http://hub:9501":                                                                "t.yaml:3: events.cluster: is missing: the name of this cluster in the fleet",
		"  safety_scan_interval: 0s":                                                                "t.yaml:3: events.safety_scan_interval: is 0s; expected 1s to 1h0m0s",
		"  cluster: carts\n  publish: hub:9501":                                                     `t.yaml:4: events.publish: "hub:9501" is not the URL of a hub, like http://hub:9501`,
		"  cluster: carts\n  publish: [{ur: 'http://h'}]":                                           `t.yaml:4: unknown key "ur"`,
	} {
		c, err := Parse("t.yaml", []byte(members+text), Flags{}, none)
		if want == "" && err == nil {
			if len(c.Events.Publish) != 1 || c.Events.Cluster != "carts" {
				t.Errorf("%s: %+v", text, c.Events)
			}
			continue
		}
		if err == nil || want == "" || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestParse_MySQLCertificateAndZone(t *testing.T) {
	t.Parallel()
	const text = `members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]
mysql: {addr: 'db:3306', database: control, user: hub, password_file: pw, kubernetes: prod, ca_file: ca.pem, server_name: sql, time_zone: '-03:30'}`
	c, err := Parse("/etc/tidal/t.yaml", []byte(text), Flags{}, none)
	if err != nil {
		t.Fatal(err)
	}
	m := c.Events.MySQL
	if _, offset := time.Unix(0, 0).In(m.TimeZone).Zone(); !m.Verify || m.CAFile != "/etc/tidal/ca.pem" || m.ServerName != "sql" || offset != -210*60 {
		t.Errorf("%+v with the offset %d s", m, offset)
	}
}

// The connection to MySQL is described as a whole, or not at all.
func TestParse_MySQL(t *testing.T) {
	t.Parallel()
	const members = "members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\n"
	const whole = "mysql: {addr: 'db:3306', database: control, user: hub, password_file: pw, kubernetes: prod}\n"
	for text, want := range map[string]string{
		"":                              "",
		"mysql: {addr: '', user: ''}\n": "",
		whole:                           "",
		whole + "events: {publish: 'http://hub:9501'}":                   "",
		strings.Replace(whole, "}", ", tls: yes}", 1):                    "t.yaml:2: mysql.tls: \"yes\" is neither",
		strings.Replace(whole, "}", ", tls: preferred, ca_file: ca}", 1): "t.yaml:2: mysql.tls: is preferred",
		strings.Replace(whole, "}", ", time_zone: Local}", 1):            "t.yaml:2: mysql.time_zone: ",
		whole + "events: {cluster: carts}":                               "t.yaml:3: events.cluster: cannot be combined with mysql.addr",
		"mysql:\n  addr: db:3306\n  user: hub\n":                         "t.yaml:4: mysql: lacks mysql.database, mysql.password_file, mysql.kubernetes;",
		strings.Replace(whole, ", kubernetes: prod", "", 1):              "t.yaml:2: mysql: lacks mysql.kubernetes;",
		strings.Replace(whole, "db:3306", "db", 1):                       "t.yaml:2: mysql.addr: ",
	} {
		c, err := Parse("t.yaml", []byte(members+text), Flags{}, none)
		switch {
		case want == "" && err == nil:
			if m := c.Events.MySQL; (m.Addr == "db:3306") != strings.HasPrefix(text, whole) || m.Poll != time.Second || m.Scan != 30*time.Second {
				t.Errorf("%s: %+v", text, m)
			}
		case err == nil || want == "" || !strings.HasPrefix(err.Error(), want):
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
