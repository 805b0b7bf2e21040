// Package site tests a cluster as a shop uses it: for a long time, with many writes, and with all features at once.
//
// The site has three members with TLS, keys and default settings, and it does only what the guides say. No limit is raised, so a
// limit that the site reaches is a fault of the product.
//
// There is one workload with one set of checks, the table in features.go. A new feature gets a row there. No test can wait for a
// year, so each run is a [Plan] in site_test.go that keeps one dimension of a real site and shrinks the others:
//
//	go test -tags soak -v -timeout 0 ./testenv/site -run Old -days 400
//	go test -tags soak -v -timeout 0 ./testenv/site -run Busy -signals 17000000
//
// The large site keeps the data and lasts minutes. It is a benchmark, see [RunLarge], and its catalogue is that of package shop:
//
//	go test -tags soak -v -timeout 0 ./testenv/site -run '^$' -bench Large -items 3000000 -members 3 -memory 2048 -data DIRECTORY
//
// The flag -source names the source tree of another version, and -artifacts keeps the logs of all processes.
package site
