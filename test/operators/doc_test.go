//go:build integration

// Package operators is a model test of what operators and other clients do around a destination. It runs
// the real program, reads the stores itself, and checks three properties:
//
//  1. A positive verdict is true for the time that it states.
//  2. Every write and deletion is allowed by the options of a job, and by the rules in
//     docs/reference/protection.md.
//  3. Once the faults stop, following the printed advice finishes a migration within three remedies, and
//     loses nothing.
//
// # Jobs at the same time
//
// In TestSequences, operators act at random on up to three jobs that share or overlap a destination, while
// clients write and delete on both sides (steps_test.go). It drives a node through the API, and through ctl
// where the exit code is the result. Many sequences share the node, and any of them may kill it. Sources
// are directories. Destinations are directories, or buckets on two in-memory S3 servers between which a
// remote is repointed.
//
// These sequences check the first two properties (verdicts_test.go, guards_test.go). The verdicts are
// in_step_since, watch.in_sync, a successful verification with derived_from, and exit code 0 of
// status --watch and of cutover --step stopped. A step that is rejected or times out gives no verdict and
// is not a failure.
//
// # Migrations
//
// In TestMigrations, applications go from an old site to a new one: directories, a bucket or a server, with
// or without versions. Commands run one at a time, as local commands in one state directory or on a node,
// and no job watches its source. The stories in migration_steps_test.go have moves, waves, rehearsals,
// rollbacks, later jobs, objects that are read back, new addresses, failed attempts and lost state.
// Each sequence ends by finishing the migration.
//
// One model judges both hosts (migration_rules_test.go), and hostTraits lists their intended differences.
// It also rejects a conflict or a kept object that no rule explains. The operator (advice_test.go) follows
// all advice, unless it would give up objects that applications use, or that were moved.
//
// # Running
//
// A seed determines the steps of a sequence, but not their timing, so a violation may take several runs to
// reproduce. Its message lists everything that the sequence did. OPERATORS_SEED is the first seed,
// OPERATORS_N the number of sequences of each kind, and OPERATORS_PARALLEL the number that run at once.
// Without OPERATORS_SEED, the seeds in fixedMigrations run too. BRIGADE_BIN can name another build or a
// release.
package operators
