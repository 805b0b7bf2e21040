// Package operator tests that tidalctl's health verdict predicts a cluster's behaviour, and that following
// its advice resolves incidents.
//
// Each seed generates a cluster and an incident with one to three faults. A simulated operator then repeats
// these steps:
//
//   - Run `tidalctl status -o json`, with the endpoints in random order.
//   - Check the prediction. A write must succeed if and only if the verdict says so, and must still succeed
//     after stopping as many more members as the verdict allows. No read may be staler than its max_lag.
//   - Write and read through every member. The probes must predict the results, the paging metrics must agree
//     with the verdict, and doctor must not report ok for anything that the incident broke.
//   - Do exactly what `next` recommends. For advice of kind "outside", perform the manual repair, and fail if
//     the named members do not have that fault. If it names `tidalctl members restart`, use that command for the
//     members that are hung or stopped. Also fail if waiting does not help within the stated time.
//
// At each step, promtool also evaluates the alerts' expressions on the members' metrics. The results must agree with doctor's
// checks before an alert would fire.
//
// The incident is resolved if the cluster is healthy within mostSteps and still has every acknowledged write,
// except those that a command warned would be lost.
//
// Some faults are grey failures, called sicknesses in the code. The member is running and connected, but its
// disk is slow or hung, its process is starved of CPU or crash-looping, its link is throttled or lossy, its
// log output is blocked, or it missed a peer key rotation. An idle member shows no symptoms, so clients write
// through all members during these faults. The goal tests check that one unhealthy member out of three slows
// the others for at most 15 s and is identified within 30 s, and that leadership is otherwise stable.
//
// Half of the generated clusters use TLS and API keys. With the fake clock, one in five has run for minutes
// before its first fault, and one in fifty for hours.
//
// PlayLinks tests network faults. It generates a World with round-trip times of up to 300 ms and hostnames
// with a dead second address. It then randomizes the state of each link direction, the load, slow DNS
// lookups, and idle clients that exhaust a member's connections. It checks which members the verdict blames,
// and counts false alarms and leadership transfers when no link is faulty. Finally it runs a command and
// compares the outcome with the dry run's forecast of which member leads and which accept writes. A rejected
// command must change nothing.
//
// PlayWindow tests planned changes in a maintenance window, when no client's write reveals a fault. In an idle
// cluster, disks hang or fail, client ports close while the peer ports work, and members accept ack=local writes
// behind a partition. Some clusters have their client ports on a network that the members cannot reach, which
// must raise no alarm. After a lull, the operator takes a member out of service, or starts a new machine under the
// name of a partitioned member. Clients that could have written before the change must be able to write after it,
// and after a long lull the status must name each broken disk and closed port. The operator then follows the advice
// as above. Once the partitions have healed, each queued write must arrive exactly once. Windows run only in fake
// time.
//
// The operator works on a Site. Simulated runs complete daemons under testing/synctest, on testenv/simnet and
// testenv/simfs. Unlike testenv/sim, it includes HTTP, gRPC and tidalctl, so faults affect status requests
// too. The trade-off is that the seed determines the incident but not goroutine scheduling. Processes runs
// real tidald processes, and needs root for its small disks and strace for hanging reads. Only Processes can
// block log output, stop a starved member's timers, or hang reads in a sharded cluster. InNamespaces is
// Processes with kernel networking.
//
// At most one machine per incident gets a throttled or lossy link. If a majority did, every possible leader
// would have only bad links, and no measurement could locate the cause.
//
// When a new kind of failure is reported, add it to the table in faults.go, links.go or window.go so that it is
// tested in combination with the others.
//
// # The crossing test
//
// PlayHistory looks for bugs where features meet. A History has 10 to 30 steps: commands that change something,
// faults, and restores. Commands are sometimes interrupted or repeated, and two operators sometimes overlap. All the
// while, these are running:
//
//   - clients that write with quorum and with ack=local, to replicated and sharded collections, one with a limited key;
//   - a browser that searches with a scoped token, also through POST /multi;
//   - a shop that deletes items with keep_activity, and writes some of them again;
//   - a consumer that builds a replica from a change feed, a forwarder, a continuous backup, and a copy to a second cluster.
//
// After each command, the test compares its exit code and effect with the state of the cluster, and its forecast with
// what happens if the leader is isolated. At a checkpoint, it repairs the cluster and compares the data with a ledger of
// what clients and operators were told (see package expect). It then compares the consumer, the forwarder and the copy
// with the cluster, and looks for deleted users in all of them. violation.go lists the invariants. A deleted user may
// come back in one case only: after a recovery, if the deletion had reached no surviving member and no store.
// Merchandising rules are rows of that ledger, and each member must also apply them to searches.
//
// At a checkpoint, each member's facet counts and match=best results must agree with the ledger too. A read with a write's
// min_index must succeed if the write has survived, and fail if a recovery or a restore has lost it. Catalogue syncs must
// keep the signals of missing products, and refuse a truncated file. A rewind must fence off delayed checkpoints and keep
// the feed's claim, and no command may end a colleague's drain unless it is asked to.
//
// With every third seed, the cluster is backed up by policy instead of by "backup follow". Each member's machine runs a
// backup agent, and all of them share one or two directories, which may be encrypted. Further steps kill, pause and
// restart the serving agent or its machine, change a policy, rotate the agents' key, and empty a store. Another agent
// must continue within a minute, and without a gap in the archived log. An encrypted store must never receive
// plaintext, and the agent of a restored copy must not write to any store. A killed or paused agent only loses its
// network, so it still removes its locks and temporary files.
//
// A failing seed prints its commands, after dropping the steps that do not matter:
//
//	go test -tags soak ./testenv/operator -run Crossing_Drawn -seed 1 -seeds 20
//
// -shrink limits the number of replays for that, and -log prints every note. Bugs that are not fixed yet are listed in
// crossingknown_test.go, and -fail-on-known shows their histories. Every command that changes something needs an entry in
// actions.go, or a reason in actions_test.go.
package operator
