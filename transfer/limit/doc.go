// Package limit shares one machine's resources between jobs. [Limiter] enforces a rate, [Slots]
// limits the objects in flight and divides them fairly, [BufferPool] limits buffer memory, and a
// [Window] keeps a node from starting work that others would finish sooner. Work that waits for a limit
// reports progress to its [Lease], so that its task is not mistaken for stalled.
//
// This package is not a supported API; only api/client is.
package limit
