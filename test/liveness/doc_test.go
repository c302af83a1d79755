//go:build integration

// Package liveness tests that work finishes. It simulates several days in the life of a shared
// cluster, with the real state machine, leader, workers, engine, notification watcher and outbox,
// and checks four properties:
//
//  1. Isolation: a small healthy job starts and finishes promptly, whatever other jobs wait for.
//  2. Progress: every object that some eligible node can copy is copied, also after an outage.
//  3. Reporting: every job without its due success is reported, and no healthy job is.
//  4. Alarms: each lasting problem of a node, a disk or the quorum causes one alarm, daily reminders
//     and one all-clear, and a short one causes none (alarms_test.go).
//
// A run is a series of episodes (episodes_test.go). Each submits jobs (jobs_test.go), injects faults
// (faults_test.go) into the stores (stores_test.go) or the cluster (cluster_test.go), and ends them.
// Once per second, each job's ledger (ledger_test.go) works out what can be expected of it. The
// checks (properties_test.go) see only the stores, the jobs' states and the notifications.
//
// # Time
//
// The simulation runs in a testing/synctest bubble, but polls and other timers make even virtual
// days too expensive. It therefore ticks through the seconds in which some job has work that it can
// do, and skips the hours between them by moving the wall clock of the leader, the watcher, the
// engines and the stores (world_test.go). A skip stops at each healthy job's next pass and at each
// reporting deadline. Timers and the monotonic clock do not notice it, so the product must measure
// hours with the wall clock to be tested here.
//
// Raft, gossip and the network between nodes are not simulated: all nodes share one state machine,
// and any node that is up can lead, unless the test declares the quorum lost.
// Objects have a size but no content, and are never multipart.
//
// # Failures
//
// A failure names the seed, the property and the job, and shows the job's state and timeline.
//
//	make liveness SEED=17                     # repeat one seed
//	LIVENESS_LOG=info make liveness SEED=17   # with the whole timeline and the nodes' logs; or debug
//
// A seed fixes the jobs and faults, but not the order in which goroutines run, so a failure may need
// several attempts to recur.
package liveness
