// Package testenv contains the tests of whole members and clusters. No binary links any of it.
//
//   - lint: the rules of this repository that a compiler does not check
//   - sim: a deterministic cluster on one thread, replayed by its seed
//   - operator: drawn incidents, on which the verdict of tidalctl must be true and its advice must cure
//   - simnet: a simulated network for whole members
//   - simfs: a simulated disk with power failures, errors and damaged data
//   - sweep: a crash and an error at every disk call of a member
//   - mutants: known bugs, kept as patches, that the tests must find
//   - cluster: clusters of real processes, killed, paused, short of disk
//   - site: one workload with all features, on a cluster that grows old or has a busy day
//   - audit: compares the disks of a stopped cluster with the results that its clients got
//   - ports: loopback ports that tests reserve against each other
//   - process: members and other servers that run in the background of a test
//   - netns: a network of its own for a test, with a namespace for each machine
//
// The package itself has small tools for any test, and imports only the standard library. [Tidald] and [Tidalctl] build the
// programs, [Build] builds a variant of one, and [Poll] waits for a condition.
//
// `go test ./...` runs the quick tests, without root, and with no network but loopback. The build tag full adds the tests that
// call [Slow], all hundred cases of each property, all [Cases] of other tests, the sweeps, and the tests of the harnesses themselves.
//
// The build tag soak includes full, and adds the scenarios that call [Long], and more seeds of the simulator.
//
// With that tag, longer tests of cluster run as well; each ends with an audit. They kill leaders and whole clusters,
// and pause leaders for ten seconds, repeatedly (2 minutes). They fill the disk of the leader or of another member,
// which mounts a tmpfs (root), and slow a disk down, which needs root and strace. They let members join: one becomes
// three, three become five, five join at once, with kills at every point, with host names, and in a network namespace
// that returns with another address. They remove members: the leader, one that is down, and one that is added again in
// every possible way. They upgrade a cluster to a later release, member by member, and back by mistake. They run the
// pages of the runbooks line by line, and kill a drill before they run the next one. Two gateways follow 10,000 items
// each while clients write. A test that cannot run here says why:
//
//	go test -tags soak -run Soak -v -timeout 10m ./testenv/cluster
//	go test -tags soak -run Soak_Subscriptions -v -timeout 40m ./testenv/cluster -subscriptions 100000 -subscribed 30m
//
// The event hub copies clusters from a MariaDB, which its test installs (root) and starts, or from the MySQL whose
// server is the program in TIDAL_TEST_MYSQLD:
//
//	go test -tags soak -run Soak -v ./daemon/stream/eventhub/mysql
//
// The simulator plays a few seeds in every run. A soak plays new seeds on every processor, and fails if it does not
// reach its minimum of seeds, simulated hours, faults and markers. To play one seed again, give its number:
//
//	go test ./testenv/sim -run Sim_Soak -soak 5m -timeout 10m
//	go test ./testenv/sim -run Sim_Repeats -repeat 64 -timeout 10m
//	go test ./testenv/sim -run Sim_Seeds -seed N
package testenv
