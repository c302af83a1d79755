// Package cluster makes a process a member of a cluster. It runs Raft and gossip, carries calls between nodes, and owns the
// data directory, the spool of segments and the cluster key.
//
// It replicates any state machine it is given, and knows nothing of jobs or tasks. See DESIGN.md.
package cluster
