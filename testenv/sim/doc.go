// Package sim runs a cluster of real members on one thread, from a seed.
//
// Time is virtual and an event heap decides what happens next, so the seed determines the whole run: the same seed
// gives the same events, the same rolling hash and the same failure. A member is the code of production: package
// member opens a data directory (datadir, wal, state on real Pebble, apply) on a simulated disk (testenv/simfs), and
// replica.Driver does on this thread what goroutines do in production. Members exchange bytes. Only the outside of a
// process is simulated: the disk and its latency, the network, clocks, supervisors, clients.
//
// A run has three phases. In the first, faults overlap while clients write and read. Then all faults end; no process is
// restarted because its disk had failed. The members whose disks still have everything that they acknowledged must elect a leader in time, serve all clients, and reach
// equal states. At the end the results of the clients are audited. Checks run all the time:
//
//   - oracle.go: a term has one leader, and a member one vote in each term; an index and term always mean the same
//     entry, and an index is applied as the same entry everywhere; a state equals, key by key, that of a reference
//     that applies entry by entry, also right after every start
//   - member.go: no vote, append response or acknowledgement leaves before the data that it depends on is durable on
//     the simulated disk; durable data is there after every start; a replica that failed closed sends nothing; no
//     member fails or refuses to start without a fault of its disk
//   - client.go: a write is acknowledged at the index at which it is applied, with the same outcome on every member;
//     a refused write is never applied, and one of unknown outcome at most once; a linearizable read is never older
//     than any response before it, a session never goes back, and the data read is what the log gives for the index
//     in the response; a write that only the leader acknowledged is in its log, and is lost only with it
//   - model.go: the outcomes of writes, and items and feeds at every index, agree with a second implementation of the
//     rules that uses maps; model_test.go compares it with a real store
//   - stream.go: each line of /ingest is applied once, and none before those in front of it
//   - roster.go: an id is never used twice, adjacent configurations overlap, and an acknowledgement comes from a
//     quorum
//   - outbox.go: a write that a member accepted without the leader is in the log once at the end, and before that in
//     the member's own reads
//   - consumer.go: a consumer of the change feed gets each change once, in order, from any member, after any
//     interruption
//   - divergent.go: a state that differs from the others is detected in time, and no correct state is blamed
//   - twin.go: if two processes run on copies of one disk, a member with connections to both refuses both, and both
//     stop
//   - members.go: a completed change of the membership survives a power failure of all members; a removed member
//     stops; a member that lost its disk never gets its old id again
//   - nonvoters.go: a non-voter never votes, campaigns or leads, is in no set of voters, and keeps its role until it is
//     promoted by request, also over the loss of its disk
//   - guarantee.go: every write to a shard is on as many disks as the shard has copies, less those that were lost
//   - slowleader.go: a majority with good links keeps committing while a leader's large write crosses slow links
//   - address.go: after members moved, or exchanged addresses, all of them and the log agree on the new addresses
//
// Logs are kept short. So members that were away fetch artifacts, over connections that break, and install them, as
// they do when their own data is damaged.
//
// In half of the seeds the membership changes: machines that no topology file declares join and are promoted; members
// are removed, are notified, and come back with an empty disk. In any seed, a machine that loses its disk comes back
// under another id.
//
// Permanent faults (damaged data, a wiped disk) are limited: the other members keep a good copy of everything, except
// in the few seeds in which the cluster must then refuse to serve.
//
// A disk goes back to an earlier state (rollback.go: an old copy is restored, a log loses its end) only if the others
// have received and stored a later position of the member: without that, the loss cannot be detected. A disk that
// reports a sync without doing it has the same effect, and is not simulated.
//
// raft draws its election jitter from crypto/rand. A test that needs a repeatable run calls
// cryptotest.SetGlobalRandom with the seed first. That is global to the process, so the runs of one process are
// sequential.
package sim
