//go:build integration

// Package watch_test runs continuous sync and cutovers with three real nodes and real servers, while
// leaders are killed and events are lost, duplicated and reordered.
//
// Each test migrates a source that is being written to. Events come from versitygw's webhook or
// from MinIO's stream. One MinIO run copies all buckets and versions, and creates a bucket on the
// way. WATCH_SEED determines the changes but not the timing.
//
// Each phase is followed by its requirement:
//
//   - The source changes during and after the first pass. Both servers become equal.
//   - A tenth of the events are dropped, a tenth duplicated and a tenth reordered, from here on.
//     The leader is killed, and MinIO's stream is cut. A pass starts automatically. The job has the
//     changes of the outage when it is in sync again.
//   - More events are lost, and writes stop. The cutover becomes ready. With --strict, both servers
//     are equal at that point.
//   - The destination is written to, and the leader is killed before the switch is confirmed. The
//     servers differ only in those writes, also after one more pass. The report is valid, and
//     vouches for exactly the objects without a conflict.
//
// make planted requires this test to find gap-not-opened and switch-unprotected.
//
// The sequences in test/oracle and the chaos test also include watching jobs.
//
// # Measuring continuous sync
//
// make watch sends 200 changes per second to MinIO: half overwrites, a quarter new objects and a
// quarter deletions, all of 1 KiB. Three nodes copy them to sink. The subtest tenth runs for a
// minute with a tenth of the objects, and full for WATCH_MINUTES. The bucket is filled by copying
// one object's file within MinIO's directory, which is in memory if possible. The nodes' data is on
// disk.
//
//   - lag: from MinIO's response to the write or deletion at the destination. Target: 99th
//     percentile under 5 s.
//   - listings: at both stores, from the end of the first pass until it is safe to switch. Target:
//     none with more than 10 entries.
//   - drain time: the duration of ctl cutover --step stopped, right after the last write. Target:
//     under 10 s, and at most 1.5 s longer than in tenth.
//   - memory, data directories, snapshot: sampled every 30 s; checked in runs of 20 minutes or
//     more. Target: the peak grows by at most 20% from the third quarter to the last.
//   - idle CPU: of all nodes for 20 s, without a job and with a watch. Target: the watch adds less
//     than 1% of a core.
package watch_test
