//go:build integration

// Package operators is a model test in which operators act at random on up to three jobs that share
// or overlap a destination, while other clients write and delete on both sides. It drives a real node
// through the API, and through ctl where the exit code is the result, so BRIGADE_BIN can name any
// release since 0.6.0.
//
// The test reads the stores itself, and checks two properties:
//
//  1. A positive verdict is true for the time that it states (verdicts_test.go). The verdicts are
//     in_step_since, watch.in_sync, a successful verification with derived_from, and exit code 0 of
//     status --watch and of cutover --step stopped.
//  2. Every write and deletion at a destination is allowed by the options of some job, and none
//     destroys an object that a client wrote after a cutover became ready (guards_test.go).
//
// A seed determines the steps of a sequence (steps_test.go), but not their timing, so a violation may
// take several runs to reproduce. Its message lists everything that the sequence did. A step that is
// rejected or times out gives no verdict and is not a failure.
//
// Many sequences share a node, and any of them may kill it. Sources are directories. Destinations
// are directories, or buckets on two in-memory S3 servers between which a remote is repointed.
//
// OPERATORS_SEED is the first seed, OPERATORS_N the number of sequences, and OPERATORS_PARALLEL the
// number that run at once.
package operators
