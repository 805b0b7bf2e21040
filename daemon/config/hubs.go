package config

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/daemon/api"
)

// Events configures the event hub of this cluster, and what the cluster reports to others.
type Events struct {
	Cluster     string            // name of this cluster in the fleet; empty: it does not report its own state
	Labels      map[string]string // of its events
	Publish     []Hub             // hubs that receive every event
	Retain      time.Duration     // how long the history of the hub is kept
	RetainBytes int64             // and how much of it
	MySQL       MySQL
}

// MySQL is a database from which the hub copies its clusters. If Addr is empty, there is none.
type MySQL struct {
	Addr         string // host and port
	Database     string
	User         string
	PasswordFile string
	Kubernetes   string        // only clusters of this Kubernetes cluster
	Poll         time.Duration // how often new events are read
	Scan         time.Duration // how often all clusters are compared

	Verify     bool           // TLS is required, and the certificate of the server is verified
	CAFile     string         // with Verify; empty: the authorities of the system
	ServerName string         // with Verify; empty: the host of Addr
	TimeZone   *time.Location // of DATETIME values; nil: that of the server
}

// Hub is an event hub that receives events from this cluster.
type Hub struct {
	URL     string
	KeyFile string // path of a file with an API key; empty: the hub needs none
}

// hubs is a list of hubs in the file. A single URL stands for a hub without a key.
type hubs []declaredHub

type declaredHub struct{ url, keyFile string }

// UnmarshalYAML refuses unknown keys, which a decoder does not do inside of it.
func (h *hubs) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*h = hubs{{url: n.Value}}
		return nil
	}
	wrong := func(n *yaml.Node, format string, args ...any) error {
		return &yaml.TypeError{Errors: []string{fmt.Sprintf("line %d: ", n.Line) + fmt.Sprintf(format, args...)}}
	}
	if n.Kind != yaml.SequenceNode {
		return wrong(n, "expected a URL, or a list of {url, key_file}")
	}
	for _, item := range n.Content {
		if item.Kind != yaml.MappingNode {
			return wrong(item, "expected {url, key_file}")
		}
		var d declaredHub
		for i := 0; i < len(item.Content); i += 2 {
			switch key, value := item.Content[i], item.Content[i+1].Value; key.Value {
			case "url":
				d.url = value
			case "key_file":
				d.keyFile = value
			default:
				return wrong(key, "field %s not found in type hub", key.Value)
			}
		}
		*h = append(*h, d)
	}
	return nil
}

// events checks what goes together.
func (d *document) events(ps *problems) Events {
	e := d.Events
	out := Events{
		Cluster: e.Cluster.value, Labels: e.Labels.value,
		Retain:      e.Retain.within(ps, "events.retain", 7*24*time.Hour, time.Minute, 10*365*24*time.Hour),
		RetainBytes: int64(e.RetainBytes.within(ps, "events.retain_bytes", 4<<30, 1<<20, 1<<44)),
		MySQL:       d.mysql(ps),
	}
	for _, h := range e.Publish.value {
		u, err := url.Parse(h.url)
		invalid := err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != ""
		if invalid && strings.ContainsAny(h.url, "@?") { // The URL is not shown, because clients can read this problem.
			ps.add(e.Publish.line, "events.publish", "a URL contains credentials or a query; put the hub's key in its key_file")
		} else if invalid {
			ps.add(e.Publish.line, "events.publish", "%q is not the URL of a hub, like http://hub:9501", h.url)
		}
		out.Publish = append(out.Publish, Hub{URL: h.url, KeyFile: beside(ps.file, h.keyFile)})
	}
	switch line := max(e.Labels.line, e.Publish.line); {
	case out.MySQL.Addr != "" && out.Cluster != "":
		ps.add(e.Cluster.line, "events.cluster", "cannot be combined with mysql.addr: such a hub serves only the clusters in MySQL")
	case out.MySQL.Addr == "" && line > 0 && out.Cluster == "":
		ps.add(line, "events.cluster", "is missing: the name of this cluster in the fleet")
	}
	if err := api.CheckID("name", out.Cluster); out.Cluster != "" && err != nil {
		ps.add(e.Cluster.line, "events.cluster", "%v", err)
	}
	return out
}

// mysql checks that the connection is described as a whole, or not at all.
func (d *document) mysql(ps *problems) MySQL {
	m := d.MySQL
	out := MySQL{
		Addr: m.Addr.value, Database: m.Database.value, User: m.User.value, PasswordFile: beside(ps.file, m.PasswordFile.value), Kubernetes: m.Kubernetes.value,
		Poll: d.Events.Poll.within(ps, "events.poll_interval", time.Second, 100*time.Millisecond, time.Hour),
		Scan: d.Events.Scan.within(ps, "events.safety_scan_interval", 30*time.Second, time.Second, time.Hour),
	}
	out.CAFile, out.ServerName = beside(ps.file, m.CAFile.value), m.ServerName.value
	out.Verify = m.TLS.value == "verify" || out.CAFile != "" || out.ServerName != ""
	switch v := m.TLS.value; {
	case v == "preferred" && out.Verify:
		ps.add(m.TLS.line, "mysql.tls", "is preferred, which verifies nothing, but mysql.ca_file or mysql.server_name is set; expected verify")
	case v != "" && v != "preferred" && v != "verify":
		ps.add(m.TLS.line, "mysql.tls", "%q is neither preferred nor verify", v)
	}
	if name := m.TimeZone.value; name != "" {
		if out.TimeZone = timeZone(name); out.TimeZone == nil {
			ps.add(m.TimeZone.line, "mysql.time_zone", "%q is not UTC, an offset like +02:00, or a zone that this machine knows, like Europe/Berlin", name)
		}
	}
	var missing []string
	line := 0
	for _, s := range []struct {
		key string
		setting[string]
	}{{"addr", m.Addr}, {"database", m.Database}, {"user", m.User}, {"password_file", m.PasswordFile}, {"kubernetes", m.Kubernetes}} {
		if s.value == "" {
			missing = append(missing, "mysql."+s.key)
		}
		line = max(line, s.line)
	}
	switch {
	case len(missing) == 5:
		return out
	case len(missing) > 0:
		ps.add(line, "mysql", "lacks %s; a hub that copies events from MySQL needs all five settings, others need none", strings.Join(missing, ", "))
	default:
		if err := checkAddr(out.Addr, toDial); err != nil {
			ps.add(m.Addr.line, "mysql.addr", "%v", err)
		}
	}
	return out
}

// timeZone returns the zone with a name or an offset, or nil. "Local" is none: it would depend on which member leads.
func timeZone(name string) *time.Location {
	if t, err := time.Parse("-07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset)
	}
	if zone, err := time.LoadLocation(name); err == nil && name != "Local" {
		return zone
	}
	return nil
}
