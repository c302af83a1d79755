package oldtools

// action is what ts.py start does to this machine's node before it starts it.
type action int

const (
	keep  action = iota // nothing
	found               // make it the first node of a new cluster, with its jobs
	join                // replace it with a new node that joins the listed machines
)

// situation holds the facts from which the action follows. The node knows no other nodes.
type situation struct {
	first  bool // the machine is the first in the list
	alone  bool // the list has no other machine
	hasKey bool // the tool's directory has a cluster key
	// ownsCluster is set if the node has created a cluster, or is about to.
	ownsCluster bool
	// usesKey is set if the key in the tool's directory is the node's.
	usesKey bool
	// waits is set if the node has not joined yet, but has the addresses that the list has now.
	waits bool

	// These facts cost time, so they are looked up only if they matter.
	hasJobs      func() bool
	othersListen func() bool // another listed machine has a node that is not standalone
}

// The reasons for which a machine runs its jobs alone. They follow the name of the list.
const (
	lacksKey = "lists another machine first, and the cluster key is missing; run ts.py start on the first machine, " +
		"copy its cluster.key next to this list, and run ts.py start again (if this is the first machine, " +
		"set BRIGADE_ADVERTISE to its listed address)"
	clusterExists = "lists machines that already have a cluster, but its key is missing; copy their cluster.key " +
		"next to this list, and run ts.py start again"
	clusterIsDown = "has the key of a cluster next to it, but no other machine responds; start them and run ts.py " +
		"start again, or delete cluster.key to create a new cluster"
	hasOwnJobs = "lists other machines, but this one has jobs of its own, which cannot move to their cluster; " +
		"let them finish, remove them with ts.py rm, and run ts.py start again"
)

// decide returns the action, and the reason if the machine stays out of the listed cluster. No case
// creates a cluster with an existing key, so machines that share a key never form two.
func (s situation) decide() (_ action, reason string) {
	switch {
	case s.usesKey && (s.ownsCluster || s.waits):
		return keep, ""
	case s.first && s.ownsCluster:
		return keep, ""
	case s.first && s.alone:
		return found, ""
	case !s.first && !s.hasKey:
		return keep, lacksKey
	case !s.hasKey && s.othersListen():
		return keep, clusterExists
	case !s.hasKey:
		return found, ""
	case s.first && !s.othersListen():
		return keep, clusterIsDown
	case s.hasJobs():
		return keep, hasOwnJobs
	}
	return join, ""
}
