// Package gate runs the gate of deploy/haproxy for tests. Its own tests check the contract of
// haproxy-switch, the guide, and switches under load, in which eight writers that never retry
// must lose no acknowledged write and read nothing stale.
//
// The package imports no product code.
package gate
