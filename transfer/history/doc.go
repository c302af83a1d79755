// Package history copies and compares the version history of a key.
//
// The engine lists both stores through [Keys], which shows each history as one object. A [Replay]
// then takes one key through four steps:
//
//  1. Align pairs the source's entries with those that the destination already has, among any others.
//  2. Append writes the remaining entries, oldest first.
//  3. A new listing must show exactly the expected entries.
//  4. Finish copies or compares the locks.
//
// A replay saves no progress, because the destination's history shows where to resume. See
// docs/dev/buckets-and-versions.md for the design.
//
// This package is not a supported API; only api/client is.
package history
