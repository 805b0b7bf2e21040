package config

// replacedKeys maps keys that the file does not accept to the settings that replace them. They are too different from the
// accepted keys for a suggestion by spelling.
var replacedKeys = map[string]string{
	"regions":                  "members",
	"region":                   "members[].name",
	"grpc_tls":                 "tls",
	"timeouts":                 "the timeouts in each block, such as replication.quorum_timeout and forward.request",
	"wal":                      "replication.log_keep and replication.log_segment",
	"snapshot_artifact_ttl_ms": "replication.artifact_ttl, a duration such as 10m",
	"reseed_self_restart":      "replication.reseed, which is auto or manual",
}
