package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/testenv/gauge"
)

// nobody is the uid and gid for PostgreSQL when the benchmark runs as root, because PostgreSQL refuses to run
// as root.
const nobody = 65534

// postgres is a PostgreSQL server with a single client connection.
type postgres struct {
	process
	conn     net.Conn
	in       *bufio.Reader
	backend  int               // the process that serves the connection
	prepared map[string]string // prepared statement names, keyed by SQL text

	hasVectors bool
}

func (p *postgres) load(ctx context.Context, program string, c *catalogue) error {
	if os.Geteuid() == 0 {
		p.user = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	addrs, err := freeAddrs(1)
	if err := errors.Join(err, p.makeDir()); err != nil {
		return err
	}
	// The server has no passwords, so any user of this machine can reach it while it runs.
	initdb, err := p.command(filepath.Join(filepath.Dir(program), "initdb"), "-D", "data", "-U", "postgres", "-A", "trust", "--no-sync")
	if err != nil {
		return err
	}
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, out)
	}
	host, port, err := net.SplitHostPort(addrs[0])
	if err != nil {
		return err
	}
	args := []string{"-D", "data", "-h", host, "-p", port}
	// Disable parallel workers, because only the backend process's CPU time is measured.
	for _, setting := range []string{
		"unix_socket_directories=", "shared_buffers=1GB", "maintenance_work_mem=1GB", "random_page_cost=1.1", "jit=off",
		"autovacuum=off", "max_parallel_workers_per_gather=0", "max_parallel_maintenance_workers=0",
	} {
		args = append(args, "-c", setting)
	}
	if err := p.start(ctx, func() error { return p.connect(ctx, addrs[0]) }, program, args...); err != nil {
		return err
	}
	return p.fill(ctx, "create table items (id text primary key, score float8, attributes text)", "items", len(c.items),
		func(i int) string { return fmt.Sprintf("%s\t%d\t%s\n", c.items[i].ID, c.scores[i], encode(c.items[i])) },
		"create index on items (score desc)")
}

func (p *postgres) loadVectors(ctx context.Context, c *catalogue, s vectortest.Space) error {
	// The vectors are normalized, so the inner product gives the same order as cosine similarity at lower
	// cost. By default, the planner would skip the index on a small table.
	return p.fill(ctx, fmt.Sprintf(`create extension vector; create table embeddings (id text, attributes text, v vector(%d));
		alter table embeddings alter v set storage plain, alter attributes set storage plain`, dimension), "embeddings", len(c.items),
		func(i int) string {
			return fmt.Sprintf("%s\t%s\t%s\n", c.items[i].ID, encode(c.items[i]), literal(s.Vector(i)))
		},
		"create index on embeddings using hnsw (v vector_ip_ops); set enable_seqscan = off")
}

// fill creates a table, copies n lines into it, and indexes it.
func (p *postgres) fill(ctx context.Context, create, table string, n int, line func(i int) string, index string) error {
	if err := p.send(ctx, request{body: create}); err != nil {
		return err
	}
	out := bufio.NewWriter(p.conn) // keeps its first error for Flush
	_, _ = out.Write(message('Q', "copy "+table+" from stdin\x00"))
	for i := 0; i < n && ctx.Err() == nil; i++ {
		_, _ = out.Write(message('d', line(i)))
	}
	_, _ = out.Write(message('c', ""))
	if err := out.Flush(); err != nil {
		return err
	}
	if _, err := p.answer(ctx); err != nil {
		return err
	}
	return p.send(ctx, request{body: index + "; analyze " + table})
}

func (p *postgres) connect(ctx context.Context, addr string) (err error) {
	p.conn, err = net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	p.in, p.prepared = bufio.NewReaderSize(p.conn, 64<<10), map[string]string{}
	// The startup message has no type byte. It requests protocol version 3.0.
	_, err = p.conn.Write(message(0, "\x00\x03\x00\x00user\x00postgres\x00\x00")[1:])
	if err == nil {
		_, err = p.answer(ctx)
	}
	if err != nil {
		_ = p.conn.Close()
	}
	return err
}

func message(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(4+len(body))), body...)
}

// answer reads messages up to ReadyForQuery, and returns the first column of each row.
func (p *postgres) answer(ctx context.Context) (column []string, failure error) {
	conn := p.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for {
		var header [5]byte
		if _, err := io.ReadFull(p.in, header[:]); err != nil {
			return nil, errors.Join(failure, err)
		}
		body := make([]byte, binary.BigEndian.Uint32(header[1:])-4)
		if _, err := io.ReadFull(p.in, body); err != nil {
			return nil, errors.Join(failure, err)
		}
		switch header[0] {
		case 'K': // BackendKeyData
			p.backend = int(binary.BigEndian.Uint32(body))
		case 'D': // DataRow: a column count, then length-prefixed values
			column = append(column, string(body[6:6+binary.BigEndian.Uint32(body[2:])]))
		case 'E': // ErrorResponse
			failure = fmt.Errorf("the server answered: %s", bytes.ReplaceAll(body, []byte{0}, []byte{' '}))
		case 'Z': // ReadyForQuery
			return column, failure
		}
	}
}

// ids runs r.path as a prepared statement, as an application would, with r.body as its optional parameter. If
// r.path is empty, it runs r.body as a simple query. It returns the first column of each row.
func (p *postgres) ids(ctx context.Context, r request) ([]string, error) {
	out := message('Q', r.body+"\x00")
	if r.path != "" {
		out = p.execution(r.path, r.body)
	}
	if _, err := p.conn.Write(out); err != nil {
		return nil, err
	}
	return p.answer(ctx)
}

// execution returns the extended query protocol messages that execute statement, preparing it on first use.
// The parameter and the results use the text format.
func (p *postgres) execution(statement, parameter string) (out []byte) {
	const none = "\x00\x00" // an empty list: of types, of formats or of parameters
	name, ok := p.prepared[statement]
	if !ok {
		name = fmt.Sprint("s", len(p.prepared))
		p.prepared[statement] = name
		out = message('P', name+"\x00"+statement+"\x00"+none) // Parse
	}
	parameters := none
	if parameter != "" {
		parameters = string(binary.BigEndian.AppendUint32([]byte{0, 1}, uint32(len(parameter)))) + parameter
	}
	return slices.Concat(out,
		message('B', "\x00"+name+"\x00"+none+parameters+none), // Bind to the unnamed portal
		message('E', "\x00\x00\x00\x00\x00"),                  // Execute with no row limit
		message('S', ""))                                      // Sync
}

func (p *postgres) send(ctx context.Context, r request) error {
	_, err := p.ids(ctx, r)
	return err
}

func (p *postgres) used() (time.Duration, error) { return gauge.CPUTime(p.backend) }

func (p *postgres) stop() {
	if p.conn != nil {
		_ = p.conn.Close()
	}
	p.process.stop()
}
