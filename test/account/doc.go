// Package account fills, reads and compares whole S3 servers for tests: buckets, their settings,
// the history of each key, and locks. It uses the AWS SDK and shares no code with Brigade's stores,
// so it can judge their results.
//
// Client.Fill writes a seeded account, Client.Read returns what a server holds, and Diff lists the
// differences between two results.
package account
