package daemon

import (
	"errors"
	"net"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
)

// Check reports everything that would keep New from opening the member of c on this machine, as a
// *config.InvalidError. It applies the rules of New and changes nothing. It is not an error if another process, such
// as the member itself, uses the ports or the data directory.
func Check(c *config.Config) error { return check(c, vfs.Default, nil) }

// check is Check for a data directory in fs. open has the listeners of the member if it runs, and then a port
// that another process uses is a problem.
func check(c *config.Config, fs vfs.FS, open []listener) error {
	problems := checkFiles(c)
	namesCluster, err := datadir.Check(datadir.Options{Path: c.DataDir, Name: c.Name, Cluster: c.ClusterID, FS: fs})
	if err == nil {
		err = canJoin(c, namesCluster)
	}
	if err != nil {
		problems = append(problems, config.Problem{Key: dataDirKeys, Detail: err.Error(), Err: err})
	}
	for _, l := range listeners(c) {
		if slices.Contains(open, l) {
			continue
		}
		mayBeOwn := open == nil || slices.ContainsFunc(open, l.sharesPort)
		ln, err := reach.Listen(l.what, l.addr, l.where)
		if err == nil {
			err = ln.Close()
		}
		if e, ok := errors.AsType[*reach.ListenError](err); err != nil && !(ok && e.Taken() && mayBeOwn) {
			problems = append(problems, config.Problem{Detail: err.Error()})
		}
	}
	return invalid(problems)
}

func (l listener) sharesPort(other listener) bool {
	_, port, _ := net.SplitHostPort(l.addr) // The configuration has checked both addresses.
	_, otherPort, _ := net.SplitHostPort(other.addr)
	return port == otherPort
}

// Warnings returns what is unsafe in c, but does not keep the member from starting: API keys without a name, or that are
// probably not what was meant. It skips the files that Check refuses.
func Warnings(c *config.Config) []string {
	keys, err := auth.LoadKeys(c.Auth.KeyFile, c.Auth.APIKey)
	if err != nil {
		return nil
	}
	var all []string
	for _, text := range append([]string{keys.Warning()}, keys.Doubts()...) {
		if text != "" {
			all = append(all, c.Auth.KeyFile+": "+text)
		}
	}
	return all
}

func invalid(problems []config.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return &config.InvalidError{Problems: problems}
}

// dataDirKeys are the settings that name the data directory.
const dataDirKeys = "--data-dir, TIDAL_DATA_DIR"

// listener is one address at which a member listens.
type listener struct {
	what, where string // where: the settings that decide it
	addr        string
}

// listeners returns the addresses at which the member of c listens.
func listeners(c *config.Config) []listener {
	all := []listener{
		{"HTTP", "--http, TIDAL_HTTP, http_bind, http_addr", c.HTTPBind},
		{"gRPC", "--grpc, TIDAL_GRPC, grpc_bind, grpc_addr", c.GRPCBind},
	}
	if c.MetricsBind != "" {
		all = append(all, listener{"metrics", "--metrics, TIDAL_METRICS, metrics.bind", c.MetricsBind})
	}
	return all
}

// canJoin refuses to start a member that could only wait forever: one that no file declares, that has no data of a
// cluster, and that knows no member to ask. namesCluster is what datadir.Check reports.
func canJoin(c *config.Config, namesCluster bool) error {
	if namesCluster || c.Declared || len(c.Join.Seeds) > 0 || c.Join.Await {
		return nil
	}
	return &NothingToJoinError{Name: c.Name, File: c.File, DataDir: c.DataDir}
}

// checkFiles reads the files with keys and certificates that c names, and returns what is wrong with them.
func checkFiles(c *config.Config) []config.Problem {
	var problems []config.Problem
	add := func(key string, err error) {
		if err != nil {
			p := c.Problem(key, err.Error())
			p.Err = err
			problems = append(problems, p)
		}
	}
	if c.Auth.PeerKeyFile != "" {
		_, err := auth.ReadPeerKeys(c.Auth.PeerKeyFile)
		add("auth.peer_key_file", err)
	}
	_, err := auth.LoadKeys("", c.Auth.APIKey)
	if err != nil {
		problems = append(problems, config.Problem{Detail: err.Error()}) // it begins with the name of the variable
	} else if c.Auth.KeyFile != "" {
		_, err = auth.LoadKeys(c.Auth.KeyFile, c.Auth.APIKey)
		add("auth.key_file", err)
	}
	if c.TLS.Enabled() {
		for _, e := range tlsFiles(c).Check() {
			add(tlsKey(c.TLS, e.Path), e)
		}
	}
	for _, h := range c.Events.Publish {
		if h.KeyFile != "" {
			_, err := auth.ReadAPIKey(h.KeyFile)
			add("events.publish", err)
		}
	}
	if m := c.Events.MySQL; m.Addr != "" {
		_, err := auth.ReadPassword(m.PasswordFile)
		add("mysql.password_file", err)
		_, err = auth.ReadCertificates(m.CAFile)
		add("mysql.ca_file", err)
	}
	return problems
}

// tlsKey returns the setting that names path.
func tlsKey(t config.TLS, path string) string {
	switch path {
	case t.KeyFile:
		return "tls.key_file"
	case t.CAFile:
		return "tls.ca_file"
	case t.ClientCAFile:
		return "tls.client_ca_file"
	}
	return "tls.cert_file"
}

// tlsFiles are the files that c names for TLS.
func tlsFiles(c *config.Config) auth.TLSFiles {
	t := c.TLS
	files := auth.TLSFiles{Cert: t.CertFile, Key: t.KeyFile, CA: t.CAFile, ClientCA: t.ClientCAFile, RequireClientCert: t.RequireClientCert}
	if len(c.Members) == 1 && c.Declared { // no other member connects to this one
		return files
	}
	for _, addr := range []string{c.Self().GRPCAddr, c.Self().HTTPAddr} {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			files.Hosts = append(files.Hosts, host)
		}
	}
	return files
}
