// Package sweep tests members against every failure of the disk: it cuts the power, or fails a call, at every disk
// call of a member, and checks the disk afterwards.
//
// It runs the production code, from daemon/cluster/member and its first start down to datadir, wal, state, apply, replica and
// consensus, on testenv/simfs instead of a disk. A crash sweep runs a script once for every call that changes the
// disk, and cuts the power at that call. For each kind of crash it makes an image of what the disk may have then,
// boots it twice, and once more after a crash during that boot. An error sweep lets each of those calls fail once,
// with every kind of disk error, and the process continues.
//
// It checks that nothing acknowledged is lost, that nothing is sent before it is durable, that the
// applied index matches the state, that nothing is acknowledged after an error of a write, and that
// identity and votes are never lost. It prints how many cases it ran, "N of N".
//
// The copies of shards are swept with package copies alone, one event of their life at a time: a copy is created, applies entries,
// continues from another log, is replaced, moved aside by a reset, given up, fetched and rebuilt. Calls that only read fail too.
// No copy may have less than it has reported as durable, and each must converge to the right digest, after an error without a
// restart. A whole member is swept while it installs a snapshot together with the log entries that its shard needs.
//
// `go test -tags full` runs an evenly spread part of the cases; `go test -tags soak` runs all of them.
package sweep
