// Package migration is the oracle for jobs that copy buckets, their settings, histories and locks.
// It compares what a pass claims, in its final state and its signed report, with what package
// account reads from both servers. It shares no code with the program.
package migration
