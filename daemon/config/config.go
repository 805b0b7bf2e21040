// Package config turns a topology file, flags and the environment into one validated Config.
//
// A flag has priority over its environment variable, that over the file, and that over the default. All errors are
// reported together, each with file, line and key, and with both values if two do not fit. An unknown key is refused,
// never ignored.
//
// Start with Load. Other packages take their settings from the resulting Config, and do not read these sources
// themselves. Key files appear here only as paths; package auth reads them.
package config

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The defaults of a member without a topology file: a cluster of one on loopback, at the address that tidalctl tries
// first.
const (
	defaultName     = "tidal"
	defaultDataDir  = "tidal-data"
	defaultHTTPAddr = "127.0.0.1:9501"
	defaultGRPCAddr = "127.0.0.1:9601"
)

// EnvDefaultHTTP names the variable that replaces the default HTTP address of a member that has TIDAL_API_KEY and no
// topology file. The container image sets it, because a published port does not reach loopback. TIDAL_HTTP would not
// do there: it also overrides the addresses in the file of a user.
const EnvDefaultHTTP = "TIDAL_DEFAULT_HTTP"

// EnvHoldUpgrade names the variable that sets Config.HoldUpgrade.
const EnvHoldUpgrade = "TIDAL_HOLD_UPGRADE"

// EnvMarkerFile names the variable that sets Config.MarkerFile.
const EnvMarkerFile = "TIDAL_MARKER_FILE"

// maxFileBytes bounds the topology file.
const maxFileBytes = 1 << 20

// Flags are the flags of serve. Empty: not given.
type Flags struct {
	Config  string // path of the topology file
	Name    string
	DataDir string
	HTTP    string // listen here for HTTP, whatever the file says
	GRPC    string // listen here for peers, whatever the file says
	Metrics string // listen here for /metrics

	// A member that the file does not declare joins a cluster that exists: see join.go.
	Seeds         []string // URLs of its members, any
	AdvertiseGRPC string   // where the others reach this member
	AdvertiseHTTP string
	AwaitJoin     bool // wait for a request with the seeds
	Rejoin        bool // join although a member of this name was removed
	NonVoter      bool // join as a member that does not vote
	HoldShards    bool // hold copies of shards although it does not vote

	Restore string // DIRECTORY@ID of the backup that a new cluster begins with

	LogFormat, LogLevel, LogSlow string // see Log

	// MemoryLimit is not a flag. It has the bytes of memory that the process may use, from which the defaults of State follow.
	MemoryLimit int64
}

// Config is the whole configuration of a member. Load makes it, and nothing changes it.
type Config struct {
	File string // path; empty: there is none
	// lines are those of the file that name other files, by key.
	lines   map[string]int
	Name    string
	DataDir string
	Restore string // DIRECTORY@ID of the backup that a new cluster begins with; empty: it begins without data

	// ClusterID says that this cluster exists: the member creates none and joins no other. Zero: it is not set.
	ClusterID ident.ClusterID

	// MarkerFile is the path of a file that appears once the cluster exists. From then on, the member creates no cluster.
	MarkerFile string

	// HoldUpgrade keeps the way back to the release before open until the upgrade is finalized. It has no flag and no key in the
	// file, because that release would refuse to start with either.
	HoldUpgrade bool

	// Members are those of the file, in its order, this one among them; of a member that the file does
	// not declare, itself alone.
	Members []Member
	// Declared: the file declares this member, or there is none. Otherwise it never creates a cluster.
	Declared bool
	// Topology identifies the list of the file.
	Topology [32]byte
	// Join says how an empty directory finds a cluster that exists.
	Join Join

	HTTPBind, GRPCBind string // where this member listens
	MetricsBind        string // empty: nowhere

	Replication Replication
	Membership  Membership
	Shards      Shards
	State       State
	Election    Election
	Forward     Forward
	Status      Status
	Clock       Clock
	Outbox      Outbox
	Feeds       Feeds
	Events      Events
	Drills      Drills
	HTTP        HTTP
	Auth        Auth
	TLS         TLS
	Log         Log

	// Warnings has a sentence for each setting that does not count as it is written.
	Warnings []string
}

// Member is a declared member. The addresses are what others use: host or IP, and port.
type Member struct {
	Name     string
	GRPCAddr string
	HTTPAddr string
	GRPCBind string // empty: by Bind
	HTTPBind string // empty: by Bind
	// NonVoter is set for a member that joins as a non-voter once the others have created the cluster, and HoldShards if
	// it then holds copies of shards.
	NonVoter, HoldShards bool
}

// Replication says what an acknowledged write has gone through.
type Replication struct {
	Ack           string        // what a write waits for that does not say: quorum or leader
	QuorumTimeout time.Duration // how long a write waits for its quorum

	LogKeep      int64         // bytes of log that are kept for members that are behind
	PinCap       int64         // bytes of log that are kept at most for one that fetches a snapshot
	PinAge       time.Duration // likewise
	EraseWithin  time.Duration // how long the log and the outbox may keep a deleted user; 0: no limit
	ArtifactTTL  time.Duration // how long a staged snapshot is offered again
	SnapshotRate int64         // bytes of snapshots sent a second; 0: unlimited
	LogSegment   int64         // bytes of one file of the log; 0: by the size of the disk

	Reseed       string        // auto; or manual: a pending reseed waits for an operator, or for a restart
	ReseedWindow time.Duration // how long a voter may stay closed while its data is replaced
	ScrubEvery   time.Duration // how often everything in the state is read again; 0: never
	ScrubRate    int64         // bytes of that a second; 0: unlimited

	PromoteLag    int // entries that a learner may be behind to become a voter
	PromoteRounds int // or rounds in a row that it kept up
}

// Membership says how members come and go.
type Membership struct {
	JoinWait      time.Duration // how long the leader takes to answer a join
	LearnerTTL    time.Duration // after this time a learner that never connected expires
	Bootstrap     string        // auto: empty voters create a cluster; manual: only with api.NewClusterFile in their data directories
	ReplaceLost   string        // auto: a member with an empty disk replaces its old self; manual: when an operator says so
	ReplaceGrace  time.Duration // a member only counts as lost after this time without contact
	RemovalGiveup time.Duration // how long to try to notify a removed member
}

// Shards says how sharded collections are stored and read. The settings of the leader count, except for Deadline.
type Shards struct {
	Count       int           // fixed when the first sharded collection is created
	Copies      int           // of each shard; 0: it depends on the number of voters
	RecopyAfter time.Duration // how long a member may store no entries before other members get copies of its shards
	Deadline    time.Duration // the limit of a read
}

// State configures the store of the replicated state.
type State struct {
	Cache int64 // bytes of memory for its blocks; recent writes take up to twice as much besides, at most 128 MiB
	// Columns is the most memory, in bytes, for all caches of reads: those of the replicated collections and of all copies of shards.
	Columns int64
}

// Election is raft's clock.
type Election struct {
	Tick           time.Duration
	HeartbeatTicks int
	ElectionTicks  int // at least 5 heartbeats
	// StaysWhenSlow is set if election.transfer_when_slow is false.
	StaysWhenSlow bool
}

// Forward bounds what a member asks of another one for a client.
type Forward struct {
	Connect time.Duration
	Request time.Duration // longer than Replication.QuorumTimeout
	FanOut  time.Duration // a question to all members
}

// Status bounds the rows of GET /cluster/status.
type Status struct {
	Member time.Duration // how long one member may take to answer for its row
}

// Clock bounds what a remote clock may say.
type Clock struct {
	MaxDrift time.Duration
}

// Feeds bounds what is kept and done for the consumers of change feeds.
type Feeds struct {
	RetainBytes int64 // bytes of log after the oldest checkpoint

	ScanWorkers     int           // scans of the log that run at once; 0: half the cores
	CatchUpPercent  int           // of the workers' time, for consumers that catch up while writes run
	AdvanceInterval time.Duration // how long a stream in throughput mode gathers changes
}

// Outbox limits the writes that a member accepts without the leader (ack=local).
type Outbox struct {
	MaxBytes  int64         // of memory that may wait for a leader
	Retention time.Duration // how long it is remembered what was taken over of a member that was removed
}

// Drills says whether faults may be injected.
type Drills struct {
	Enabled     bool
	MaxDuration time.Duration
	// ThrottleFile is the value of api.EnvThrottleFile.
	ThrottleFile string
}

// Auth says where keys are.
type Auth struct {
	PeerKeyFile string // empty: members have no key
	KeyFile     string // of API keys; empty: none
	APIKey      string // from the environment; empty: none. Never printed
}

// TLS says where the member's certificate and the authorities that it trusts are. The files are read
// again when they change.
type TLS struct {
	CertFile, KeyFile string // empty: plain text
	CAFile            string // signs the members, which then show each other certificates; empty: the system's authorities, and they do not
	ClientCAFile      string // signs clients of the API; empty: they are not asked
	RequireClientCert bool   // of clients of the API
}

// Enabled reports whether there is TLS.
func (t TLS) Enabled() bool { return t.CertFile != "" }

// String leaves the key out.
func (a Auth) String() string {
	return fmt.Sprintf("{peer_key_file:%s key_file:%s api_key:%t}", a.PeerKeyFile, a.KeyFile, a.APIKey != "")
}

// Self returns the declared member that this one is.
func (c *Config) Self() Member {
	i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Name == c.Name })
	return c.Members[i]
}

// Problem returns the problem that a file has which the setting key names.
func (c *Config) Problem(key, detail string) Problem {
	return Problem{File: c.File, Line: c.lines[key], Key: key, Detail: detail}
}

// Problem is one thing that is wrong.
type Problem struct {
	File   string // empty: it is not the file that is wrong
	Line   int    // from 1; 0: none
	Key    string // as the file, the flag or the environment calls it; may be empty
	Detail string
	Err    error // the cause, if a file or a directory could not be used
}

func (p Problem) String() string {
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ":%d", p.Line)
		}
		b.WriteString(": ")
	}
	if p.Key != "" {
		b.WriteString(p.Key + ": ")
	}
	return b.String() + p.Detail
}

// InvalidError lists everything that was found wrong, at least one.
type InvalidError struct{ Problems []Problem }

func (e *InvalidError) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// Is reports whether target is among the causes of the problems.
func (e *InvalidError) Is(target error) bool {
	return slices.ContainsFunc(e.Problems, func(p Problem) bool { return errors.Is(p.Err, target) })
}

// Load reads the topology file, if flags or the environment name one, and returns the whole
// configuration of this member, or an *InvalidError. getenv is os.Getenv.
func Load(flags Flags, getenv func(string) string) (*Config, error) {
	file := cmp.Or(flags.Config, getenv("TIDAL_CONFIG"))
	if file == "" {
		return Parse("", nil, flags, getenv)
	}
	text, err := readFile(file)
	if err != nil {
		return nil, &InvalidError{[]Problem{{File: file, Detail: err.Error(), Err: err}}}
	}
	return Parse(file, text, flags, getenv)
}

func readFile(path string) (_ []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err == nil && len(text) > maxFileBytes {
		err = fmt.Errorf("the file is larger than %d bytes", maxFileBytes)
	}
	return text, err
}

// Parse is Load with the content of the file in text. An empty name means that there is no file.
func Parse(file string, text []byte, flags Flags, getenv func(string) string) (*Config, error) {
	ps := &problems{file: file}
	doc := decode(text, ps)
	c := &Config{
		File:        file,
		DataDir:     cmp.Or(flags.DataDir, getenv("TIDAL_DATA_DIR"), defaultDataDir),
		Replication: doc.replication(ps),
		Membership:  doc.membership(ps),
		Shards:      doc.shards(ps),
		State:       doc.state(flags.MemoryLimit, ps),
		Election:    doc.election(ps),
		Forward:     doc.forward(ps),
		Status:      Status{Member: doc.Status.Member.within(ps, "status.member", 500*time.Millisecond, time.Millisecond, time.Minute)},
		Clock:       Clock{MaxDrift: doc.Clock.MaxDrift.within(ps, "clock.max_drift", 500*time.Millisecond, time.Millisecond, time.Minute)},
		Feeds: Feeds{
			RetainBytes:     int64(doc.Feeds.RetainBytes.within(ps, "feeds.retain_bytes", 12<<30, 64<<10, 1<<44)),
			ScanWorkers:     doc.Feeds.ScanWorkers.zeroOr(ps, "feeds.scan_workers", 0, 1, 256),
			CatchUpPercent:  doc.Feeds.CatchUpPercent.within(ps, "feeds.catch_up_percent", 10, 1, 100),
			AdvanceInterval: doc.Feeds.AdvanceInterval.within(ps, "feeds.advance_interval", 100*time.Millisecond, time.Millisecond, time.Second),
		},
		Outbox: Outbox{
			MaxBytes:  int64(doc.Outbox.MaxBytes.within(ps, "outbox.max_bytes", 64<<20, 1<<20, 1<<30)),
			Retention: doc.Outbox.Retention.within(ps, "outbox.retention", 7*24*time.Hour, time.Hour, 10*365*24*time.Hour),
		},
		Drills: Drills{
			Enabled:     doc.Drills.Enabled.or(false),
			MaxDuration: doc.Drills.MaxDuration.within(ps, "drills.max_duration", 15*time.Minute, time.Second, 24*time.Hour),
		},
		Auth: Auth{
			PeerKeyFile: beside(file, doc.Auth.PeerKeyFile.value),
			KeyFile:     beside(file, doc.Auth.KeyFile.value),
			APIKey:      getenv("TIDAL_API_KEY"),
		},
	}
	c.Drills.ThrottleFile = getenv(api.EnvThrottleFile)
	c.MarkerFile = getenv(EnvMarkerFile)
	c.HoldUpgrade = option{EnvHoldUpgrade, getenv(EnvHoldUpgrade)}.isTrue(ps)
	c.ClusterID, c.Log = doc.clusterID(getenv, ps), logOptions(flags, getenv, ps)
	c.TLS, c.Events = doc.tls(ps), doc.events(ps)
	c.HTTP = doc.http(getenv, c.Auth.KeyFile != "" || c.Auth.APIKey != "", ps)
	c.lines = map[string]int{
		"auth.peer_key_file": doc.Auth.PeerKeyFile.line, "auth.key_file": doc.Auth.KeyFile.line,
		"tls.cert_file": doc.TLS.CertFile.line, "tls.key_file": doc.TLS.KeyFile.line,
		"tls.ca_file": doc.TLS.CAFile.line, "tls.client_ca_file": doc.TLS.ClientCAFile.line,
	}
	checkTimings(c, doc, ps)
	checkRetention(c.Replication, doc, ps)
	c.Name = cmp.Or(flags.Name, getenv("TIDAL_NAME"), getenv("TIDAL_REGION"))
	listen := listeners{
		http:    given("--http", flags.HTTP, "TIDAL_HTTP", getenv),
		grpc:    given("--grpc", flags.GRPC, "TIDAL_GRPC", getenv),
		metrics: given("--metrics", flags.Metrics, "TIDAL_METRICS", getenv),
	}
	var self int // line of this member in the file
	joins := joinOptions(flags, getenv, ps)
	c.Join, c.Declared = joins.Join, true
	if i := slices.IndexFunc(c.Join.Seeds, func(s string) bool { return strings.HasPrefix(s, "https:") }); i >= 0 && !c.TLS.Enabled() {
		ps.addOption(joins.seeds.key, "%s needs TLS, and this member has no certificate (tls.cert_file)", c.Join.Seeds[i])
	}
	switch {
	case file == "" && joins.asked():
		ps.addOption("--config", "is required with %s: keys, timings and TLS come from the file; the members that it lists are ignored", joins.key())
		self = -1
	case file == "":
		c.Name = cmp.Or(c.Name, defaultName)
		checkName(c.Name, Problem{Key: "--name"}, ps)
		if listen.http.value == "" && c.Auth.APIKey != "" {
			listen.http = option{EnvDefaultHTTP, getenv(EnvDefaultHTTP)}
		}
		c.Members = []Member{alone(c.Name, listen)}
	case joins.asked() && c.Name != "" && !doc.declares(c.Name):
		c.Declared = false
		c.Members = []Member{joins.self(c.Name, file, ps)}
	default:
		c.Members = doc.members(ps)
		c.Name, self = doc.choose(c.Name, ps)
	}
	if c.Join.HoldShards && !c.Join.NonVoter && (!c.Declared || self >= 0 && !c.Self().NonVoter) {
		ps.addOption(joins.holdShards.key, "needs --non-voter: every voter holds shards")
	}
	restore := given("--restore", flags.Restore, "TIDAL_RESTORE", getenv)
	if c.Restore = restore.value; c.Restore != "" && !c.Declared {
		ps.addOption(restore.key, "is for the members that the topology file declares; a member that joins gets its data from the others")
	}
	c.Topology = TopologyDigest(c.Members)
	if c.Declared && self >= 0 {
		joins.declaredRole(c, ps)
		joins.advertise(c) // after the digest, which is of the file
	}
	if self >= 0 {
		bindAll(c, doc, listen, self, ps)
	}
	if len(ps.all) > 0 {
		return nil, &InvalidError{ps.sorted()}
	}

	c.Warnings = ps.warnings
	return c, nil
}

// clusterID returns the cluster that the environment or the file names.
func (doc *document) clusterID(getenv func(string) string, ps *problems) ident.ClusterID {
	const env, detail = "TIDAL_CLUSTER_ID", "is %q; expected the 32 lower-case hex digits of an existing cluster"
	text := cmp.Or(getenv(env), doc.ClusterID.value)
	id, _ := ident.ParseClusterID(text) // The id is zero after an error.
	switch {
	case text == "" || !id.IsZero():
	case getenv(env) != "":
		ps.addOption(env, detail, text)
	default:
		ps.add(doc.ClusterID.line, "cluster_id", detail, text)
	}
	return id
}

// beside returns a path that file names: relative ones start where the file is.
func beside(file, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(file), path)
}

// option is a flag or its twin in the environment; value is empty where neither was given.
type option struct{ key, value string }

func given(flag, value, env string, getenv func(string) string) option {
	if value != "" {
		return option{flag, value}
	}
	return option{env, getenv(env)}
}

// listeners are the addresses given outside the file.
type listeners struct{ http, grpc, metrics option }

// alone is the one member of a cluster without a file: it says of itself where it listens.
func alone(name string, listen listeners) Member {
	advertised := func(o option, fallback string) string {
		host, port, err := net.SplitHostPort(o.value)
		if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
			return net.JoinHostPort("127.0.0.1", port)
		}
		return cmp.Or(o.value, fallback)
	}
	return Member{Name: name, HTTPAddr: advertised(listen.http, defaultHTTPAddr), GRPCAddr: advertised(listen.grpc, defaultGRPCAddr)}
}

// checkTimings holds the rules that join two settings. Both are named, with their values.
func checkTimings(c *Config, doc *document, ps *problems) {
	e := c.Election
	switch at := max(doc.Election.ElectionTicks.line, doc.Election.HeartbeatTicks.line); {
	case e.ElectionTicks <= e.HeartbeatTicks:
		ps.add(at, "election.election_ticks", "is %d; it must be above election.heartbeat_ticks, which is %d", e.ElectionTicks, e.HeartbeatTicks)
	case e.ElectionTicks < 5*e.HeartbeatTicks:
		ps.add(at, "election.election_ticks", "is %d; it must be at least 5 times election.heartbeat_ticks, which is %d", e.ElectionTicks, e.HeartbeatTicks)
	}
	if timeout := e.Tick * time.Duration(e.ElectionTicks); timeout < minElection || timeout > maxElection {
		ps.add(max(doc.Election.Tick.line, doc.Election.ElectionTicks.line), "election.election_ticks",
			"is %d; with election.tick, which is %s, a member campaigns after %s without a leader; expected %s to %s", e.ElectionTicks, e.Tick, timeout, minElection, maxElection)
	}
	// What a member does for another one must end before that one stops waiting.
	request := doc.Forward.Request.line
	for _, t := range []struct {
		key   string
		value time.Duration
		line  int
	}{
		{"replication.quorum_timeout", c.Replication.QuorumTimeout, doc.Replication.QuorumTimeout.line},
		{"membership.join_wait", c.Membership.JoinWait, doc.Membership.JoinWait.line},
		{"forward.connect", c.Forward.Connect, doc.Forward.Connect.line},
	} {
		if c.Forward.Request <= t.value {
			ps.add(max(request, t.line), "forward.request", "is %s; it must be above %s, which is %s", c.Forward.Request, t.key, t.value)
		}
	}
}

// Bounds of the election timeout. Below, a slow sync of the disk or a busy processor starts an election; above,
// the cluster takes no writes for longer than any client waits.
const (
	minElection = 50 * time.Millisecond
	maxElection = time.Minute
)

// checkRetention holds the rules that join two sizes of the log.
func checkRetention(r Replication, doc *document, ps *problems) {
	if r.PinCap < r.LogKeep {
		ps.add(max(doc.Replication.PinCap.line, doc.Replication.LogKeep.line), "replication.pin_cap",
			"is %s; it must be at least replication.log_keep, which is %s", size(r.PinCap), size(r.LogKeep))
	}
}

// TopologyDigest identifies a list of members: BLAKE3 over names and advertised addresses, in the
// order of the file, for the order gives the ids. Where members listen is each one's own affair. Non-voters
// are left out, because they take no part in creating a cluster.
func TopologyDigest(members []Member) [32]byte {
	h := blake3.New()
	put := func(s string) {
		_, _ = h.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(s)))) // a hash does not fail
		_, _ = h.WriteString(s)
	}
	put("tidal topology 1")
	for _, m := range members {
		if m.NonVoter {
			continue
		}
		put(m.Name)
		put(strings.ToLower(m.GRPCAddr))
		put(strings.ToLower(m.HTTPAddr))
	}
	return [32]byte(h.Sum(nil))
}
