//go:build integration

// Package applications lets real applications judge a migration. restic, s3fs, a container registry,
// pgBackRest and s3cmd each have a bucket and a key on a MinIO behind nginx with TLS. They write and
// prune while Brigade copies. At the new server, each must pass its own integrity check, write again,
// and pass once more. Both servers are also dumped with the AWS SDK, and the signed report must list
// every difference.
//
// The commands that migrate, and those that give the applications their access, are read from
// docs/guides/leaving-minio.md. The tests need Linux and root.
//
// To add an application, write a script in testdata/applications, as testdata/session.sh describes,
// and add a row to allApplications.
package applications
