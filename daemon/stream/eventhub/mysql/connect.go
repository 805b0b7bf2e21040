package mysql

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const (
	connectTimeout = 5 * time.Second
	queryTimeout   = 30 * time.Second // maximum time without data from the server
	// connectionAge is the maximum lifetime of a connection, so that the pool picks up DNS changes.
	connectionAge = 3 * time.Minute
)

// Verify configures verification of the server's certificate.
type Verify struct {
	CAFile     string // PEM, reread for every connection; defaults to the system CAs
	ServerName string // defaults to the host in the address
}

func (v *Verify) config(addr string) (*tls.Config, error) {
	c := &tls.Config{ServerName: v.ServerName, MinVersion: tls.VersionTLS12}
	if c.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, fmt.Errorf("mysql.addr: %w", err)
		}
		c.ServerName = host
	}
	if v.CAFile != "" {
		pem, err := keyfile.Read(v.CAFile, keyfile.MaxBytes)
		if err != nil {
			return nil, fmt.Errorf("mysql.ca_file: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("mysql.ca_file: %s has no certificate in PEM", v.CAFile)
		}
	}
	return c, nil
}

func open(o Options) (_ *database, err error) {
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName, c.User = "tcp", o.Addr, o.Database, o.User
	c.Timeout, c.ReadTimeout, c.WriteTimeout = connectTimeout, queryTimeout, queryTimeout
	c.InterpolateParams = true    // one round trip per query
	c.Logger = &mysql.NopLogger{} // the caller reports errors
	if o.Verify == nil {
		c.TLSConfig = "preferred" // falls back to plaintext
	} else {
		c.TLS, err = o.Verify.config(o.Addr)
		if err != nil {
			return nil, err
		}
	}
	err = c.Apply(mysql.BeforeConnect(func(_ context.Context, c *mysql.Config) (err error) {
		c.Passwd, err = o.Password()
		if err == nil && o.Verify != nil {
			c.TLS, err = o.Verify.config(o.Addr)
		}
		return err
	}))
	if err != nil {
		return nil, fmt.Errorf("connect to MySQL: %w", err)
	}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, fmt.Errorf("connect to MySQL: %w", err)
	}
	pool := sql.OpenDB(connector)
	pool.SetMaxIdleConns(2) // a snapshot scan holds one of them
	pool.SetConnMaxLifetime(connectionAge)
	return &database{pool: pool, kubernetes: o.Kubernetes, zone: o.TimeZone, in: pool}, nil
}

// Server error numbers, which are the same in MySQL and MariaDB.
const (
	erDBAccessDenied     = 1044
	erAccessDenied       = 1045
	erBadDB              = 1049
	erTableAccessDenied  = 1142
	erColumnAccessDenied = 1143
	erNoSuchTable        = 1146
)

// explain prefixes err with the setting or grant that needs fixing, if that is known.
func explain(err error, o *Options) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the certificate of MySQL is not trusted; check mysql.ca_file and mysql.server_name: %w", err)
	}
	if errors.Is(err, mysql.ErrNoTLS) {
		return fmt.Errorf("MySQL offers no TLS, so its certificate cannot be verified: %w", err)
	}
	if errors.Is(err, mysql.ErrCleartextPassword) { // The driver's message advises editing a DSN, which the hub does not have.
		return fmt.Errorf("the account %q needs a cleartext password, as for PAM or LDAP, which the hub never sends; use an account with its own password", o.User)
	}
	refused, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		return err
	}
	switch refused.Number {
	case erAccessDenied:
		return fmt.Errorf("wrong password or user: MySQL refuses %q; check mysql.user and mysql.password_file, "+
			"and that the account does not require a client certificate (REQUIRE X509), which the hub cannot present: %w", o.User, refused)
	case erBadDB:
		return fmt.Errorf("unknown database %q; check mysql.database: %w", o.Database, refused)
	case erDBAccessDenied: // For a user without grants, the server does not distinguish the two cases.
		return fmt.Errorf("unknown database %q, or %q has no grant on it; check mysql.database, and GRANT SELECT: %w", o.Database, o.User, refused)
	case erTableAccessDenied, erColumnAccessDenied:
		return fmt.Errorf("missing grant: %q needs SELECT on clusters and cluster_events in %q: %w", o.User, o.Database, refused)
	case erNoSuchTable:
		return fmt.Errorf("missing table: %q needs clusters and cluster_events; check mysql.database: %w", o.Database, refused)
	}
	return err
}
