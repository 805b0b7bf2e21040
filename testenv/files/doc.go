// Package files tests imports of common export formats. It writes one product table the way each popular tool
// exports it, imports each file with tidalctl, and checks that filters, sorts and facets agree with the
// table. The PostgreSQL and MariaDB exports come from real servers. Add newly reported formats to the lists
// in exports_test.go.
//
//	go test -tags soak -v ./testenv/files
package files
