//go:build soak

package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/testenv/ports"
)

// server is a MariaDB or a MySQL of this test's own, on loopback. It is five hours ahead of UTC, and has a certificate for db.test.
type server struct {
	why  string // the test is skipped; empty: it runs
	dir  string
	addr string
	ca   string // the file of the authority of its certificate
	cmd  *exec.Cmd
	root *sql.DB
}

// mysqld is the path of the server of MySQL 8 or later. If it is empty, the tests use MariaDB.
var mysqld = os.Getenv("TIDAL_TEST_MYSQLD")

var (
	shared    = &server{}
	startOnce sync.Once
)

// running returns the server that all tests share.
func running(t testing.TB) *server {
	startOnce.Do(func() { shared = startServer(t) })
	return shared
}

func TestMain(m *testing.M) {
	code := m.Run()
	if s := shared; s.cmd != nil {
		if err := errors.Join(s.root.Close(), s.cmd.Process.Signal(syscall.SIGTERM), s.cmd.Wait(), os.RemoveAll(s.dir)); err != nil {
			fmt.Fprintln(os.Stderr, "end the server:", err)
			code = 1
		}
	}
	os.Exit(code)
}

// install installs MariaDB if it is missing, and returns why it cannot.
func install() string {
	const name = "mariadb-server-core mariadb-client-core" // mariadb-install-db calls my_print_defaults, which the second has
	_, server := exec.LookPath("mariadbd")
	if _, client := exec.LookPath("my_print_defaults"); server == nil && client == nil {
		return ""
	}
	if _, err := exec.LookPath("apt-get"); err != nil || os.Getuid() != 0 {
		return "mariadbd is missing, and only root can install it with apt-get"
	}
	command := "apt-get install -y -qq --no-install-recommends " + name
	out, err := exec.Command("sh", "-c", command+" || { apt-get update -qq && "+command+"; }").CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%s cannot be installed: %v: %.300s", name, err, out)
	}
	return ""
}

func startServer(t testing.TB) *server {
	s := &server{}
	if mysqld == "" {
		s.why = install()
	}
	if s.why != "" {
		return s
	}
	fail := func(what string, err error) *server {
		if err != nil {
			panic(fmt.Errorf("%s: %w", what, err))
		}
		return s
	}
	var err error
	s.dir, err = os.MkdirTemp("", "mariadb")
	fail("make a directory", err)
	data, socket := filepath.Join(s.dir, "data"), filepath.Join(s.dir, "socket")
	common := []string{"--no-defaults", "--user=root", "--datadir=" + data}
	program, own := "mariadbd", []string{"--innodb-log-file-size=1G"}
	initialize := exec.Command("mariadb-install-db", append(common, "--auth-root-authentication-method=normal", "--skip-test-db")...)
	if mysqld != "" {
		program, own = mysqld, []string{"--mysqlx=0", "--skip-log-bin", "--performance-schema=0", "--cte-max-recursion-depth=100000000"}
		initialize = exec.Command(mysqld, append(common, "--initialize-insecure", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0")...)
	}
	out, err := initialize.CombinedOutput()
	fail(string(out), err)
	s.addr = ports.Addr(t) // The reservation ends with the first test, when the server has the port.
	_, port, _ := net.SplitHostPort(s.addr)
	ca, cert, key := authtest.NewCA(t, s.dir, "authority"), filepath.Join(s.dir, "db.pem"), filepath.Join(s.dir, "db.key")
	ca.Issue(cert, key, time.Hour, "db.test")
	s.ca = ca.File
	s.cmd = exec.Command(program, slices.Concat(common, own, []string{
		"--socket=" + socket, "--port=" + port, "--bind-address=127.0.0.1", "--skip-name-resolve", "--default-time-zone=+05:00", "--ssl-cert=" + cert, "--ssl-key=" + key,
		"--innodb-buffer-pool-size=1G", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0",
	})...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // also if the test is killed
	log, err := os.Create(filepath.Join(s.dir, "log"))
	fail("make a log", err)
	s.cmd.Stdout, s.cmd.Stderr = log, log
	fail("start the server", s.cmd.Start())
	c := mysql.NewConfig()
	c.Net, c.Addr, c.User, c.MultiStatements, c.Logger = "unix", socket, "root", true, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(c)
	fail("connect", err)
	s.root = sql.OpenDB(connector)
	for deadline := time.Now().Add(time.Minute); ; <-time.After(50 * time.Millisecond) {
		if err = s.root.Ping(); err == nil {
			return s
		}
		if time.Now().After(deadline) {
			text, _ := os.ReadFile(log.Name())
			return fail(string(text), err)
		}
	}
}

// schema is what a control plane writes, as in the documentation.
func schema(t testing.TB) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/operate/mysql.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```sql\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatal("docs/operate/mysql.md has no tables")
	}
	return text
}

// controlPlane is a database with the tables, and a user who may only read them.
type controlPlane struct {
	*sql.Conn // of root, in the database
	opts      Options
}

func newControlPlane(t testing.TB) *controlPlane {
	t.Helper()
	s := running(t)
	if s.why != "" {
		t.Skip("skipped: " + s.why)
	}
	name := strings.ToLower(strings.NewReplacer("/", "_", "Test", "").Replace(t.Name()))
	conn, err := s.root.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p := &controlPlane{Conn: conn, opts: Options{Addr: s.addr, Database: name, User: name[:min(len(name), 32)], Password: func() (string, error) { return "it's secret", nil }, Kubernetes: "prod", Poll: time.Second, Scan: 30 * time.Second}}
	p.exec(t, fmt.Sprintf("SET lock_wait_timeout = 10; CREATE DATABASE %s; USE %[1]s; %s", name, schema(t)))
	p.exec(t, fmt.Sprintf("CREATE USER '%s' IDENTIFIED BY 'it''s secret'; GRANT SELECT ON %s.* TO '%[1]s'", p.opts.User, name))
	t.Cleanup(func() {
		_, err := conn.ExecContext(context.Background(), "DROP DATABASE "+name)
		if err := errors.Join(err, conn.Close()); err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p *controlPlane) exec(t testing.TB, text string, args ...any) {
	t.Helper()
	if _, err := p.ExecContext(t.Context(), text, args...); err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
}

// fill adds clusters from 1 on with events each. Ids of one cluster are spread over the whole table. It is faster to build
// the indexes at the end.
func (p *controlPlane) fill(t testing.TB, clusters, events int) {
	t.Helper()
	numbers := func(n int) string {
		if mysqld == "" {
			return fmt.Sprintf("seq_1_to_%d", n)
		}
		return fmt.Sprintf("(WITH RECURSIVE s (seq) AS (SELECT 1 UNION ALL SELECT seq + 1 FROM s WHERE seq < %d) SELECT seq FROM s) numbers", n)
	}
	p.exec(t, fmt.Sprintf(`SET unique_checks = 0, foreign_key_checks = 0;
ALTER TABLE cluster_events DROP KEY idx_namespace_name, DROP KEY idx_namespace_event;
INSERT INTO clusters (kubernetes, name, labels) SELECT 'prod', CONCAT('db-', LPAD(seq, 6, '0')), '{"region":"eu"}' FROM %s;
INSERT INTO cluster_events (kubernetes, name, kind, payload) SELECT 'prod', CONCAT('db-', LPAD(1 + seq * 7919 %% %d, 6, '0')), 'leader_elected', '{"health":"ok","leader":"td-1","term":7}' FROM %s;
ALTER TABLE cluster_events ADD KEY idx_namespace_name (kubernetes, name, event_id), ADD KEY idx_namespace_event (kubernetes, event_id, name);
SET unique_checks = 1, foreign_key_checks = 1; ANALYZE TABLE clusters, cluster_events`, numbers(clusters), clusters, numbers(clusters*events)))
}
