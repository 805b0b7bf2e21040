package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/daemon/api"
)

// document is the topology file as it is written.
type document struct {
	ClusterID   setting[string] `yaml:"cluster_id"`
	Members     []declared      `yaml:"members"`
	Replication struct {
		Ack           setting[string]        `yaml:"ack"`
		QuorumTimeout setting[time.Duration] `yaml:"quorum_timeout"`
		LogKeep       setting[size]          `yaml:"log_keep"`
		PinCap        setting[size]          `yaml:"pin_cap"`
		PinAge        setting[time.Duration] `yaml:"pin_age"`
		EraseWithin   setting[time.Duration] `yaml:"erase_within"`
		ArtifactTTL   setting[time.Duration] `yaml:"artifact_ttl"`
		SnapshotRate  setting[size]          `yaml:"snapshot_rate"`
		LogSegment    setting[size]          `yaml:"log_segment"`
		PromoteLag    setting[int]           `yaml:"learner_promote_lag"`
		PromoteRounds setting[int]           `yaml:"learner_promote_rounds"`
		Reseed        setting[string]        `yaml:"reseed"`
		ReseedWindow  setting[time.Duration] `yaml:"reseed_window"`
		ScrubEvery    setting[time.Duration] `yaml:"scrub_every"`
		ScrubRate     setting[size]          `yaml:"scrub_rate"`
	} `yaml:"replication"`
	Membership struct {
		Bootstrap     setting[string]        `yaml:"bootstrap"`
		JoinWait      setting[time.Duration] `yaml:"join_wait"`
		LearnerTTL    setting[time.Duration] `yaml:"learner_ttl"`
		ReplaceLost   setting[string]        `yaml:"replace_lost"`
		ReplaceGrace  setting[time.Duration] `yaml:"replace_grace"`
		RemovalGiveup setting[time.Duration] `yaml:"removal_giveup"`
	} `yaml:"membership"`
	Shards struct {
		Count       setting[int]           `yaml:"count"`
		Copies      setting[int]           `yaml:"copies"`
		RecopyAfter setting[time.Duration] `yaml:"recopy_after"`
		Deadline    setting[time.Duration] `yaml:"deadline"`
	} `yaml:"shards"`
	State struct {
		Cache   setting[size] `yaml:"cache"`
		Columns setting[size] `yaml:"columns"`
	} `yaml:"state"`
	Election struct {
		Tick           setting[time.Duration] `yaml:"tick"`
		HeartbeatTicks setting[int]           `yaml:"heartbeat_ticks"`
		ElectionTicks  setting[int]           `yaml:"election_ticks"`

		TransferWhenSlow setting[bool] `yaml:"transfer_when_slow"`
	} `yaml:"election"`
	Forward struct {
		Connect setting[time.Duration] `yaml:"connect"`
		Request setting[time.Duration] `yaml:"request"`
		FanOut  setting[time.Duration] `yaml:"fan_out"`
	} `yaml:"forward"`
	Status struct {
		Member setting[time.Duration] `yaml:"member"`
	} `yaml:"status"`
	Clock struct {
		MaxDrift setting[time.Duration] `yaml:"max_drift"`
	} `yaml:"clock"`
	Feeds struct {
		RetainBytes     setting[size]          `yaml:"retain_bytes"`
		ScanWorkers     setting[int]           `yaml:"scan_workers"`
		CatchUpPercent  setting[int]           `yaml:"catch_up_percent"`
		AdvanceInterval setting[time.Duration] `yaml:"advance_interval"`
	} `yaml:"feeds"`
	Events struct {
		Cluster     setting[string]            `yaml:"cluster"`
		Labels      setting[map[string]string] `yaml:"labels"`
		Publish     setting[hubs]              `yaml:"publish"`
		Retain      setting[time.Duration]     `yaml:"retain"`
		RetainBytes setting[size]              `yaml:"retain_bytes"`
		Poll        setting[time.Duration]     `yaml:"poll_interval"`
		Scan        setting[time.Duration]     `yaml:"safety_scan_interval"`
	} `yaml:"events"`
	MySQL struct {
		Addr         setting[string] `yaml:"addr"`
		Database     setting[string] `yaml:"database"`
		User         setting[string] `yaml:"user"`
		PasswordFile setting[string] `yaml:"password_file"`
		Kubernetes   setting[string] `yaml:"kubernetes"`
		TLS          setting[string] `yaml:"tls"`
		CAFile       setting[string] `yaml:"ca_file"`
		ServerName   setting[string] `yaml:"server_name"`
		TimeZone     setting[string] `yaml:"time_zone"`
	} `yaml:"mysql"`
	Outbox struct {
		MaxBytes  setting[size]          `yaml:"max_bytes"`
		Retention setting[time.Duration] `yaml:"retention"`
	} `yaml:"outbox"`
	Drills struct {
		Enabled     setting[bool]          `yaml:"enabled"`
		MaxDuration setting[time.Duration] `yaml:"max_duration"`
	} `yaml:"drills"`
	HTTP struct {
		CORSOrigins setting[[]string]      `yaml:"cors_origins"`
		IdleTimeout setting[time.Duration] `yaml:"idle_timeout"`
		Drain       setting[time.Duration] `yaml:"drain"`
	} `yaml:"http"`
	Auth struct {
		PeerKeyFile setting[string]                  `yaml:"peer_key_file"`
		KeyFile     setting[string]                  `yaml:"key_file"`
		Rates       setting[map[string]setting[int]] `yaml:"rates"`
	} `yaml:"auth"`
	TLS struct {
		CertFile          setting[string] `yaml:"cert_file"`
		KeyFile           setting[string] `yaml:"key_file"`
		CAFile            setting[string] `yaml:"ca_file"`
		ClientCAFile      setting[string] `yaml:"client_ca_file"`
		RequireClientCert setting[bool]   `yaml:"require_client_cert"`
	} `yaml:"tls"`
	Metrics struct {
		Bind setting[string] `yaml:"bind"`
	} `yaml:"metrics"`
}

type declared struct {
	Name     setting[string] `yaml:"name"`
	GRPCAddr setting[string] `yaml:"grpc_addr"`
	HTTPAddr setting[string] `yaml:"http_addr"`
	GRPCBind setting[string] `yaml:"grpc_bind"`
	HTTPBind setting[string] `yaml:"http_bind"`

	NonVoter   setting[bool] `yaml:"non_voter"`
	HoldShards setting[bool] `yaml:"hold_shards"`
}

// setting is a value of the file with its line. The zero setting means that the value is missing; a key without a
// value counts as missing.
type setting[T any] struct {
	value T
	line  int // from 1; 0: not given
	// fraction is the text of a number that was cut to a whole one.
	fraction string
}

// UnmarshalYAML remembers the line. A duration needs its unit: yaml alone would take 3 for 3 ns.
func (s *setting[T]) UnmarshalYAML(n *yaml.Node) error {
	if b, ok := any(&s.value).(*size); ok {
		var err error
		if *b, err = parseSize(n.Value); err != nil {
			return &yaml.TypeError{Errors: []string{fmt.Sprintf("line %d: %v", n.Line, err)}}
		}
	} else if d, ok := any(&s.value).(*time.Duration); ok {
		var err error
		if *d, err = time.ParseDuration(n.Value); err != nil || n.Value == "0" {
			return &yaml.TypeError{Errors: []string{fmt.Sprintf("line %d: %q is not a duration: expected a number with its unit, like 500ms or 3s", n.Line, n.Value)}}
		}
	} else if err := n.Decode(&s.value); err != nil {
		return err
	}

	s.line = n.Line
	var exact float64
	whole, isInteger := any(s.value).(int)
	if isInteger && n.Decode(&exact) == nil && exact != float64(whole) {
		s.fraction = n.Value
	}
	return nil
}

func (s setting[T]) or(fallback T) T {
	if s.line == 0 {
		return fallback
	}
	return s.value
}

// within returns the value, or the fallback if none was given. It must be in [low, high]. T is an integer type.
func (s setting[T]) within(ps *problems, key string, fallback, low, high T) T {
	v := s.or(fallback)
	if n := reflect.ValueOf(v).Int(); n < reflect.ValueOf(low).Int() || n > reflect.ValueOf(high).Int() {
		ps.add(s.line, key, "is %s; expected %v to %v", cmp.Or(s.fraction, fmt.Sprint(v)), low, high)
		return fallback // so that nothing else is said of a value that is out of range anyway
	}

	s.warnOfFraction(ps, key)
	return v
}

// warnOfFraction adds a warning if a number was cut. It is no error, because members of earlier releases start with such a file.
func (s setting[T]) warnOfFraction(ps *problems, key string) {
	if s.fraction != "" {
		detail := fmt.Sprintf("is %s, which counts as %v; expected a whole number", s.fraction, s.value)
		ps.warnings = append(ps.warnings, Problem{File: ps.file, Line: s.line, Key: key, Detail: detail}.String())
	}
}

// zeroOr is like within, but also allows 0, which has a special meaning.
func (s setting[T]) zeroOr(ps *problems, key string, fallback, low, high T) T {
	var zero T
	if any(s.or(fallback)) == any(zero) {
		s.warnOfFraction(ps, key)
		return zero
	}
	before := len(ps.all)
	v := s.within(ps, key, fallback, low, high)
	if len(ps.all) > before {
		ps.all[before].Detail += ", or 0"
	}
	return v
}

// problems gathers what is wrong with the file and with what was given beside it.
type problems struct {
	file     string
	all      []Problem
	warnings []string
}

// add notes a problem of the file. Without a line, a default is part of it.
func (p *problems) add(line int, key, format string, args ...any) {
	p.all = append(p.all, Problem{File: p.file, Line: line, Key: key, Detail: fmt.Sprintf(format, args...)})
}

// addOption notes a problem of a flag or of a variable.
func (p *problems) addOption(key, format string, args ...any) {
	p.all = append(p.all, Problem{Key: key, Detail: fmt.Sprintf(format, args...)})
}

// sorted returns them by line, those without one last.
func (p *problems) sorted() []Problem {
	slices.SortStableFunc(p.all, func(a, b Problem) int {
		if (a.Line == 0) != (b.Line == 0) {
			return cmp.Compare(b.Line, a.Line)
		}
		return cmp.Compare(a.Line, b.Line)
	})
	return p.all
}

// decode reads the file. What cannot be read is a problem, and left out of the document.
func decode(text []byte, ps *problems) *document {
	doc := &document{}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	err := d.Decode(doc)
	if err == nil {
		if err := d.Decode(&yaml.Node{}); !errors.Is(err, io.EOF) {
			ps.add(0, "", "the file holds more than one document")
		}
		return doc
	}
	if errors.Is(err, io.EOF) {
		return doc // empty
	}
	messages := []string{strings.TrimPrefix(err.Error(), "yaml: ")}
	if e, ok := errors.AsType[*yaml.TypeError](err); ok {
		messages = e.Errors
	}
	for _, m := range messages {
		line, detail := 0, m
		if parts := atLine.FindStringSubmatch(m); parts != nil {
			line, _ = strconv.Atoi(parts[1])
			detail = parts[2]
		}
		if parts := unknownKey.FindStringSubmatch(detail); parts != nil {
			detail = fmt.Sprintf("unknown key %q", parts[1]) + suggestKey(parts[1], parts[2])
		}
		if parts := wrongType.FindStringSubmatch(detail); parts != nil {
			detail = fmt.Sprintf("%s is not of type %s", cmp.Or(parts[2], "a "+parts[1]), parts[3])
			if strings.Contains(parts[3], ".") {
				detail = fmt.Sprintf("%s is not a mapping of keys to values", cmp.Or(parts[2], "a "+parts[1]))
			}
		}
		ps.add(line, "", "%s", detail)
	}
	return doc
}

// How yaml words its errors.
var (
	atLine     = regexp.MustCompile(`(?s)^line (\d+): (.*)$`)
	unknownKey = regexp.MustCompile(`^field (.+) not found in type (.*)$`)
	wrongType  = regexp.MustCompile("^cannot unmarshal !!(\\w+)(?: (`.*`))? into (.*)$")
)

// suggestKey returns the end of the message for an unknown key; empty: there is nothing to suggest. block is the name of the Go type
// that lacks the key.
func suggestKey(key, block string) string {
	expected := keysIn(reflect.TypeFor[document](), block)
	if near := api.Nearest(key, expected); len(near) > 0 {
		return fmt.Sprintf(": did you mean %q?", near[0])
	}

	// A key of another block looks right, so the message shows what this block has.
	if len(expected) > 0 && slices.Contains(keys(), key) {
		return ": expected " + strings.Join(expected, ", ")
	}
	return ""
}

// keys lists every key of the file.
func keys() []string { return keysOf(reflect.TypeFor[document]()) }

// keysOf returns the keys of a block of the file, or of a list of blocks, and those of the blocks within it.
func keysOf(t reflect.Type) []string { return keysIn(t, "") }

// keysIn returns those of keysOf(t) that stand directly in a block whose Go type has the given name; empty: in any block.
func keysIn(t reflect.Type, block string) (keys []string) {
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	for field := range t.Fields() {
		key := field.Tag.Get("yaml")
		if key == "" { // The fields of a setting have no tags.
			continue
		}
		if block == "" || block == t.String() {
			keys = append(keys, key)
		}
		keys = append(keys, keysIn(field.Type, block)...)
	}
	return keys
}

func (d *document) replication(ps *problems) Replication {
	r := d.Replication
	ack := r.Ack.or("quorum")
	if ack != "quorum" && ack != "leader" {
		ps.add(r.Ack.line, "replication.ack", "is %q; expected quorum or leader", ack)
	}
	reseed := r.Reseed.or("auto")
	if reseed != "auto" && reseed != "manual" {
		ps.add(r.Reseed.line, "replication.reseed", "is %q; expected auto or manual", reseed)
	}
	return Replication{
		Ack:           ack,
		QuorumTimeout: r.QuorumTimeout.within(ps, "replication.quorum_timeout", 3*time.Second, 10*time.Millisecond, 10*time.Minute),
		LogKeep:       int64(r.LogKeep.within(ps, "replication.log_keep", 256<<20, 64<<10, 1<<40)),
		PinCap:        int64(r.PinCap.within(ps, "replication.pin_cap", 4<<30, 64<<10, 1<<44)),
		PinAge:        r.PinAge.within(ps, "replication.pin_age", 30*time.Minute, time.Second, 24*time.Hour),
		EraseWithin:   r.EraseWithin.zeroOr(ps, "replication.erase_within", 7*24*time.Hour, time.Second, 366*24*time.Hour),
		ArtifactTTL:   r.ArtifactTTL.within(ps, "replication.artifact_ttl", 10*time.Minute, time.Second, 24*time.Hour),
		SnapshotRate:  int64(r.SnapshotRate.zeroOr(ps, "replication.snapshot_rate", 0, 64<<10, 1<<40)),
		LogSegment:    int64(r.LogSegment.zeroOr(ps, "replication.log_segment", 0, 64<<10, 1<<30)),
		PromoteLag:    r.PromoteLag.within(ps, "replication.learner_promote_lag", 1024, 0, 1<<30),
		PromoteRounds: r.PromoteRounds.within(ps, "replication.learner_promote_rounds", 3, 1, 1000),
		Reseed:        reseed,
		ReseedWindow:  r.ReseedWindow.within(ps, "replication.reseed_window", 30*time.Second, time.Second, time.Hour),
		ScrubEvery:    r.ScrubEvery.zeroOr(ps, "replication.scrub_every", 24*time.Hour, 100*time.Millisecond, 366*24*time.Hour),
		ScrubRate:     int64(r.ScrubRate.zeroOr(ps, "replication.scrub_rate", 20<<20, 64<<10, 1<<40)),
	}
}

func (d *document) membership(ps *problems) Membership {
	m := d.Membership
	lost := m.ReplaceLost.or("auto")
	if lost != "auto" && lost != "manual" {
		ps.add(m.ReplaceLost.line, "membership.replace_lost", "is %q; expected auto or manual", lost)
	}
	bootstrap := m.Bootstrap.or("auto")
	if bootstrap != "auto" && bootstrap != "manual" {
		ps.add(m.Bootstrap.line, "membership.bootstrap", "is %q; expected auto or manual", bootstrap)
	}
	return Membership{
		Bootstrap:     bootstrap,
		JoinWait:      m.JoinWait.within(ps, "membership.join_wait", 4*time.Second, 100*time.Millisecond, 10*time.Minute),
		LearnerTTL:    m.LearnerTTL.within(ps, "membership.learner_ttl", 15*time.Minute, time.Second, 30*24*time.Hour),
		ReplaceLost:   lost,
		ReplaceGrace:  m.ReplaceGrace.within(ps, "membership.replace_grace", 10*time.Second, time.Second, time.Hour),
		RemovalGiveup: m.RemovalGiveup.within(ps, "membership.removal_giveup", 10*time.Minute, time.Second, 30*24*time.Hour),
	}
}

func (d *document) shards(ps *problems) Shards {
	s := d.Shards
	return Shards{
		Count:       s.Count.within(ps, "shards.count", 8, 1, 64),
		Copies:      s.Copies.within(ps, "shards.copies", 0, 0, 7),
		RecopyAfter: s.RecopyAfter.within(ps, "shards.recopy_after", 10*time.Minute, time.Second, 30*24*time.Hour),
		Deadline:    s.Deadline.within(ps, "shards.deadline", time.Second, 10*time.Millisecond, 10*time.Second),
	}
}

func (d *document) election(ps *problems) Election {
	e := d.Election
	return Election{
		Tick:           e.Tick.within(ps, "election.tick", 100*time.Millisecond, time.Millisecond, 10*time.Second),
		HeartbeatTicks: e.HeartbeatTicks.within(ps, "election.heartbeat_ticks", 1, 1, 1000),
		ElectionTicks:  e.ElectionTicks.within(ps, "election.election_ticks", 10, 2, 10000),
		StaysWhenSlow:  !e.TransferWhenSlow.or(true),
	}
}

func (d *document) forward(ps *problems) Forward {
	f := d.Forward
	return Forward{
		Connect: f.Connect.within(ps, "forward.connect", time.Second, time.Millisecond, time.Minute),
		Request: f.Request.within(ps, "forward.request", 5*time.Second, 10*time.Millisecond, 11*time.Minute),
		FanOut:  f.FanOut.within(ps, "forward.fan_out", 2*time.Second, time.Millisecond, time.Minute),
	}
}

// tls checks what goes together. Paths are as the file says them.
func (d *document) tls(ps *problems) TLS {
	t := d.TLS
	cert, key := t.CertFile.value != "", t.KeyFile.value != ""
	switch {
	case cert && !key:
		ps.add(t.CertFile.line, "tls.key_file", "is required with tls.cert_file, which is %s", t.CertFile.value)
	case key && !cert:
		ps.add(t.KeyFile.line, "tls.cert_file", "is required with tls.key_file, which is %s", t.KeyFile.value)
	}
	for _, s := range []struct {
		key   string
		line  int
		given bool
	}{
		{"ca_file", t.CAFile.line, t.CAFile.value != ""},
		{"client_ca_file", t.ClientCAFile.line, t.ClientCAFile.value != ""},
		{"require_client_cert", t.RequireClientCert.line, t.RequireClientCert.value},
	} {
		if s.given && !cert && !key {
			ps.add(s.line, "tls."+s.key, "has no effect without tls.cert_file and tls.key_file")
		}
	}
	if t.RequireClientCert.value && t.CAFile.value == "" && t.ClientCAFile.value == "" {
		ps.add(t.RequireClientCert.line, "tls.require_client_cert", "needs the CA that signs client certificates: tls.client_ca_file")
	}
	return TLS{
		CertFile: beside(ps.file, t.CertFile.value), KeyFile: beside(ps.file, t.KeyFile.value), CAFile: beside(ps.file, t.CAFile.value),
		ClientCAFile: beside(ps.file, t.ClientCAFile.value), RequireClientCert: t.RequireClientCert.value,
	}
}

// members checks the declared members and returns them.
func (d *document) members(ps *problems) []Member {
	if len(d.Members) == 0 && len(ps.all) == 0 { // else the file could not be read
		ps.add(0, "members", "none is declared")
	}
	names, addrs := map[string]int{}, map[string]int{} // to the line that has it
	once := func(seen map[string]int, key string, s setting[string], what string) {
		folded := strings.ToLower(s.value)
		if line, taken := seen[folded]; taken {
			ps.add(s.line, key, "%s is taken on line %d: %s", s.value, line, what)
			return
		}
		seen[folded] = s.line
	}
	var members []Member
	for i, m := range d.Members {
		key := func(field string) string { return fmt.Sprintf("members[%d].%s", i, field) }
		if checkName(m.Name.value, Problem{File: ps.file, Line: m.line(), Key: key("name")}, ps) {
			once(names, key("name"), m.Name, "member names must be unique")
		}
		for _, a := range []struct {
			field string
			setting[string]
		}{{"grpc_addr", m.GRPCAddr}, {"http_addr", m.HTTPAddr}} {
			if err := checkAddr(a.value, toDial); err != nil {
				ps.add(max(a.line, m.line()), key(a.field), "%v", err)
				continue
			}
			once(addrs, key(a.field), a.setting, "each listener needs its own address")
		}
		for _, b := range []struct {
			field string
			setting[string]
		}{{"grpc_bind", m.GRPCBind}, {"http_bind", m.HTTPBind}} {
			if b.line == 0 {
				continue
			}
			if err := checkAddr(b.value, toListen); err != nil {
				ps.add(b.line, key(b.field), "%v", err)
			}
		}
		if m.HoldShards.value && !m.NonVoter.value {
			ps.add(m.HoldShards.line, key("hold_shards"), "needs non_voter: true; every voter holds shards")
		}
		members = append(members, Member{
			Name: m.Name.value, GRPCAddr: m.GRPCAddr.value, HTTPAddr: m.HTTPAddr.value, GRPCBind: m.GRPCBind.value, HTTPBind: m.HTTPBind.value,
			NonVoter: m.NonVoter.value, HoldShards: m.HoldShards.value,
		})
	}
	if len(members) > 0 && !slices.ContainsFunc(members, func(m Member) bool { return !m.NonVoter }) {
		ps.add(d.Members[0].NonVoter.line, "members", "all of them have non_voter: true; at least one must vote")
	}
	return members
}

// line is where a member without the key in question can be found.
func (m declared) line() int {
	line := 0
	for _, l := range []int{m.HTTPBind.line, m.GRPCBind.line, m.HTTPAddr.line, m.GRPCAddr.line, m.Name.line} {
		if l > 0 {
			line = l
		}
	}
	return line
}

// choose returns the name of this member, and its line; -1: there is no such member. If the file has a single member,
// the name may be omitted.
func (d *document) choose(name string, ps *problems) (string, int) {
	var names []string
	for _, m := range d.Members {
		if m.Name.value == name {
			return name, m.line()
		}
		names = append(names, m.Name.value)
	}
	switch {
	case name == "" && len(names) == 1:
		return names[0], d.Members[0].line()
	case name == "" && len(names) > 1:
		ps.addOption("--name", "is required: which member of %s is this? It lists %s", ps.file, strings.Join(names, ", "))
	case name != "" && len(names) > 0:
		detail := fmt.Sprintf("%s declares no member %q", ps.file, name)
		if near := api.Nearest(name, names); len(near) > 0 {
			detail += fmt.Sprintf(": did you mean %q?", near[0])
		} else {
			detail += "."
		}
		ps.all = append(ps.all, Problem{Key: "--name", Detail: detail + " It lists " + strings.Join(names, ", ") +
			". To join as a new member, use --seed, --advertise-grpc and --advertise-http"})
	}
	return name, -1
}

// declares reports whether the file lists a member of this name.
func (d *document) declares(name string) bool {
	return slices.ContainsFunc(d.Members, func(m declared) bool { return m.Name.value == name })
}
