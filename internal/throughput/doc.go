// Package throughput keeps a history of a node's throughput. Each job and endpoint has ring buffers
// of counters, fine-grained for the recent past and coarser further back. The package does not read
// the clock or start goroutines.
//
// Memory use is bounded: a series takes at most SeriesBytes, and a Book holds at most MaxJobs plus
// MaxEndpoints series, which is under 9 MiB in total. It stores counts rather than rates, so that
// intervals add up exactly.
package throughput
