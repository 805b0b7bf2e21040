// Package jobs benchmarks every data route and data command, to find the slow ones that no other benchmark times.
//
// The benchmark runs each job (jobs_test.go) on each input (inputs_test.go) at two sizes, the second ten times the first:
//
//	go test -tags soak -timeout 0 -run none -bench Jobs -benchtime 1x ./testenv/jobs
//
// Use -bench Jobs/chinese for one input, and -items for another size. A test compares the jobs with the route table and the
// command tree, so a new route or command needs a job, or a reason to have none.
package jobs
