// Package site soak-tests a cluster the way an online shop would use it: for a long time, with many writes
// and all features at once.
//
// The site has three members with TLS, API keys and default settings, and only does what the guides describe.
// No limits are raised, so hitting one is a product bug.
//
// The table in features.go defines the workload and its checks; add a row for each new feature. A test cannot
// run for a year, so each [Plan] in site_test.go keeps one dimension at a realistic scale and shrinks the
// others:
//
//	go test -tags soak -v -timeout 0 ./testenv/site -run Old -days 400
//	go test -tags soak -v -timeout 0 ./testenv/site -run Busy -signals 17000000
//
// The large site has a realistic amount of data but runs for only minutes. It is a benchmark (see [RunLarge])
// that uses package shop's catalogue:
//
//	go test -tags soak -v -timeout 0 ./testenv/site -run '^$' -bench Large -items 3000000 -members 3 -memory 2048 -data DIRECTORY
//
// Use -source to test another version's source tree, and -artifacts to keep all process logs.
package site
