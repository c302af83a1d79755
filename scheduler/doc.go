// Package scheduler assigns work to nodes. The leader grants tasks from the replicated state, tracks their leases, batches
// progress reports into log entries, starts and finishes passes, and compacts long segment lists. A worker runs its tasks with
// package transfer, and fences itself if it loses its lease.
//
// Workers call the leader, never the reverse, and Sync is the only call. See DESIGN.md.
package scheduler
