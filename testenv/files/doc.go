// Package files writes one table of products as each usual program exports it, imports each file with tidalctl, and checks that
// filters, sorts and facets say what the table says. PostgreSQL and MariaDB write their own exports. A form of file that is reported
// later joins the lists in exports_test.go.
//
//	go test -tags soak -v ./testenv/files
package files
