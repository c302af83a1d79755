//go:build integration

// Package buckets_test runs random sequences of jobs that copy many buckets, histories or a point in
// time between real servers. Package migration checks each pass.
//
// A sequence starts two servers and runs one job between them, as a local copy or on a node. Its
// seed selects among these:
//
//   - buckets: one or all; included, excluded or renamed; created or existing; unversioned,
//     versioned, suspended or locked.
//   - options: --versions all with or without deletions, --at, preserve.object_lock, preserve.tags, a filter,
//     buckets.settings.
//   - between passes: new versions, delete markers and buckets; the oldest versions expire; current
//     versions are replaced or deleted by ID.
//   - during a pass: responses to writes are lost; the process is killed after a write has taken
//     effect.
//
// oracle/migration checks the destination after each pass and each kill. No write arrives late, so
// every pass must succeed without a duplicate. One more pass must write nothing. Finally, another
// client adds a version at the destination, and the next pass must fail that key or, with
// migration.hide_newer, make the source's entry current again.
//
// make test-integration runs six seeds on versitygw. make test-all also runs them from MinIO, to MinIO
// and between two of them. Only a MinIO source has null versions inside histories, because versitygw
// does not list their true times. The source does not change during a pass.
//
// make planted requires both these sequences and the chaos test to find version-duplicated and
// marker-dropped.
//
// TestSequencesWithWatch runs the sequences without --at as watching jobs, each with a cutover at
// the end. Keys are reported with ctl changes.
//
// TestMigrations runs brigade migrate, and then migrate --final, from a MinIO with random settings.
// Some destination buckets exist with other settings, and the source changes between the two runs.
// migration.Audit checks the result. Ceph, Garage and SeaweedFS are destinations only if ORACLE_N is
// set, because package interop migrates to them.
package buckets_test
