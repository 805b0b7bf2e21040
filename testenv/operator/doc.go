// Package operator tests the verdict of tidalctl as a prediction, and its advice as a cure.
//
// A seed draws a cluster and an incident of one to three faults. The obedient operator then repeats these steps:
//
//  1. It runs `tidalctl status -o json`, with the endpoints in a random order.
//  2. It checks the prediction: a write succeeds if and only if the verdict says so, and it still does after as many more
//     members have stopped as the verdict allows. No read with max_lag is older than that.
//  3. It writes and reads through every member, and checks that the probes predict the results, that the metrics which page
//     agree with the verdict, and that no finding of doctor says ok about something that the incident has broken.
//  4. It does what `next` says, and nothing else. For advice of the kind outside, it plays the person, and fails if the
//     members that the advice names do not have that fault. It fails too if a wait does not help within its bound.
//
// The incident is cured if the cluster is healthy within mostSteps, and has every acknowledged write whose loss no command
// has announced.
//
// Some faults are sicknesses: the member runs and has its connections, but its disk is slow or hangs, its process is starved
// or crashes again and again, its link is thin or lossy, its log output is blocked, or it has missed a rotation of the peer key.
// Clients write through all members while one is sick, because an idle member shows no sickness. The tests of the goals check that
// one sick member of three slows the others for 15 s at most and is named within 30 s, and that leadership otherwise stays.
//
// Half of the drawn clusters have TLS and API keys. In fake time, every fifth is minutes old at its first fault, and every fiftieth
// is hours old.
//
// PlayLinks draws a World first: round trips of up to 300 ms, and names with a dead second address. Then it draws a state for each
// direction of each link, a load, slow look-ups of names, and idle clients that hold all connections of a member. It checks whom the
// verdict blames, and counts the alarms and the transfers of leadership if no link has a fault. Then it gives a command, and compares the
// outcome with the forecast of its dry run: who leads, and which members take writes. A command that is refused must have changed nothing.
//
// The operator works on a Site. Simulated runs whole daemons in the fake time of testing/synctest, on testenv/simnet and
// testenv/simfs. Unlike testenv/sim it includes HTTP, gRPC and tidalctl, so status requests suffer the faults like all
// others. In exchange, the seed determines the incident and not the order of goroutines. Processes runs tidald itself, needs
// root for its small disks, and strace for hanging reads. Only it can block a log output, stop the timers of a starved member, and
// make reads hang in a cluster with shards. InNamespaces is Processes with the network of the kernel.
//
// Only one machine of an incident gets a thin or lossy link. If a majority has one, all links of any leader are bad, and no
// measurement tells on which machines the cause is.
//
// When a new kind of failure is reported, add it to the table in faults.go or links.go, so that all its combinations are drawn.
package operator
