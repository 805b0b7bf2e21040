// Package operator tests the verdict of tidalctl as a prediction, and its advice as a cure.
//
// A seed draws a cluster and an incident of one to three faults. The obedient operator then repeats these steps:
//
//  1. It runs `tidalctl status -o json`, with the endpoints in a random order.
//  2. It checks the prediction: a write succeeds if and only if the verdict says so, and it still does after as many more
//     members have stopped as the verdict allows. No read with max_lag is older than that.
//  3. It does what `next` says, and nothing else. For advice of the kind outside, it plays the person, and fails if the
//     members that the advice names do not have that fault. It fails too if a wait does not help within its bound.
//
// The incident is cured if the cluster is healthy within mostSteps, and has every acknowledged write whose loss no command
// has announced.
//
// The operator works on a Site. Simulated runs whole daemons in the fake time of testing/synctest, on testenv/simnet and
// testenv/simfs. Unlike testenv/sim it includes HTTP, gRPC and tidalctl, so status requests suffer the faults like all
// others. In exchange, the seed determines the incident and not the order of goroutines. Processes runs tidald itself.
//
// When a new kind of failure is reported, add it to the table in faults.go, so that all its combinations are drawn.
package operator
