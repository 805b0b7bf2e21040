package config

import (
	"fmt"
	"strings"
)

// Settings returns the effective settings as strings, keyed as in the configuration file. It includes no
// secrets.
func (c *Config) Settings() map[string]string {
	r, m, e, db := c.Replication, c.Membership, c.Events, c.Events.MySQL
	blocks := map[string]map[string]any{
		"": {"cluster_id": c.ClusterID, "grpc_addr": c.Self().GRPCAddr, "http_addr": c.Self().HTTPAddr, EnvHoldUpgrade: c.HoldUpgrade},
		"replication.": {
			"ack": r.Ack, "quorum_timeout": r.QuorumTimeout, "log_keep": size(r.LogKeep), "pin_cap": size(r.PinCap), "pin_age": r.PinAge,
			"erase_within": r.EraseWithin, "artifact_ttl": r.ArtifactTTL, "snapshot_rate": size(r.SnapshotRate), "log_segment": size(r.LogSegment),
			"learner_promote_lag": r.PromoteLag, "learner_promote_rounds": r.PromoteRounds, "reseed": r.Reseed, "reseed_window": r.ReseedWindow,
			"scrub_every": r.ScrubEvery, "scrub_rate": size(r.ScrubRate),
		},
		"membership.": {
			"bootstrap": m.Bootstrap,
			"join_wait": m.JoinWait, "learner_ttl": m.LearnerTTL, "replace_lost": m.ReplaceLost, "replace_grace": m.ReplaceGrace,
			"removal_giveup": m.RemovalGiveup,
		},
		"shards.": {"count": c.Shards.Count, "copies": c.Shards.Copies, "recopy_after": c.Shards.RecopyAfter, "deadline": c.Shards.Deadline},
		"state.":  {"cache": size(c.State.Cache), "columns": size(c.State.Columns)},
		"election.": {
			"tick": c.Election.Tick, "heartbeat_ticks": c.Election.HeartbeatTicks, "election_ticks": c.Election.ElectionTicks,
			"transfer_when_slow": !c.Election.StaysWhenSlow,
		},
		"forward.": {"connect": c.Forward.Connect, "request": c.Forward.Request, "fan_out": c.Forward.FanOut},
		"status.":  {"member": c.Status.Member},
		"clock.":   {"max_drift": c.Clock.MaxDrift},
		"feeds.": {
			"retain_bytes": size(c.Feeds.RetainBytes), "scan_workers": c.Feeds.ScanWorkers, "catch_up_percent": c.Feeds.CatchUpPercent,
			"advance_interval": c.Feeds.AdvanceInterval,
		},
		"events.": {
			"cluster": e.Cluster, "labels": e.Labels, "publish": e.Publish, "retain": e.Retain, "retain_bytes": size(e.RetainBytes),
			"poll_interval": db.Poll, "safety_scan_interval": db.Scan,
		},
		"mysql.": {
			"addr": db.Addr, "database": db.Database, "user": db.User, "password_file": db.PasswordFile, "kubernetes": db.Kubernetes,
			"tls": "preferred", "ca_file": db.CAFile, "server_name": db.ServerName, "time_zone": "",
		},
		"outbox.": {"max_bytes": size(c.Outbox.MaxBytes), "retention": c.Outbox.Retention},
		"drills.": {"enabled": c.Drills.Enabled, "max_duration": c.Drills.MaxDuration},
		"http.":   {"cors_origins": c.HTTP.CORSOrigins, "idle_timeout": c.HTTP.IdleTimeout, "drain": c.HTTP.Drain},
		"auth.":   {"peer_key_file": c.Auth.PeerKeyFile, "key_file": c.Auth.KeyFile, "rates": c.HTTP.Rates},
		"tls.": {
			"cert_file": c.TLS.CertFile, "key_file": c.TLS.KeyFile, "ca_file": c.TLS.CAFile, "client_ca_file": c.TLS.ClientCAFile,
			"require_client_cert": c.TLS.RequireClientCert,
		},
		"metrics.": {"bind": c.MetricsBind},
	}

	all := map[string]string{}
	for prefix, block := range blocks {
		for key, value := range block {
			all[prefix+key] = strings.Replace(fmt.Sprint(value), "map[", "[", 1)
		}
	}
	if c.ClusterID.IsZero() {
		all["cluster_id"] = ""
	}
	if db.Verify {
		all["mysql.tls"] = "verify"
	}
	if db.TimeZone != nil {
		all["mysql.time_zone"] = db.TimeZone.String()
	}
	return all
}

// String returns the URL. The path of the key file may differ among members that publish to the same hub.
func (h Hub) String() string { return h.URL }
