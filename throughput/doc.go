// Package throughput keeps a history of how much a node moved. Each job and endpoint has a ring of counters, fine-grained for
// the recent past and coarser further back. It has no clock or goroutine of its own.
//
// Memory is bounded: a series takes at most SeriesBytes, and a Book holds at most MaxJobs plus MaxEndpoints of them, under 9
// MiB in all. It stores counts rather than rates, so that intervals add up exactly.
package throughput
