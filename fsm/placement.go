package fsm

import (
	"bytes"
	"encoding/json"
	"slices"
)

// MaxWorkers is the maximum length of Job.Workers. Further nodes are not recorded.
const MaxWorkers = 1024

// Placement restricts the nodes that may work on a job. Package placement defines how nodes are
// matched.
type Placement struct {
	Labels []string `json:"labels,omitempty" level:"2"` // KEY=VALUE, sorted by key
	Nodes  []string `json:"nodes,omitempty" level:"2"`  // node names or IDs, sorted
}

// Equal reports whether both placements have the same labels and nodes.
func (p Placement) Equal(q Placement) bool {
	return slices.Equal(p.Labels, q.Labels) && slices.Equal(p.Nodes, q.Nodes)
}

// Origin identifies the node to which a job with local paths was submitted, and the directories
// that the paths resolved to on that node. FixPlaces later replaces the directories with the chosen
// ones. Unlike Places, Origin survives RedoJob.
type Origin struct {
	Node string `json:"node,omitempty" level:"2"`
	// Chosen is the node whose directories were chosen for the job. If it is set, Source,
	// Destination and List describe that node's directories.
	Chosen string `json:"chosen,omitempty" level:"2"`
	// Source, Destination and List identify the job's directories, encoded by the scheduler as in
	// Places. Each is empty if the job has no such path, the path does not exist on the node, or
	// the node is not eligible for the job.
	Source      json.RawMessage `json:"source,omitempty" level:"2"`
	Destination json.RawMessage `json:"destination,omitempty" level:"2"`
	List        json.RawMessage `json:"list,omitempty" level:"2"`
	// Unknown is set if the node could not examine the paths in time.
	Unknown bool `json:"unknown,omitempty" level:"2"`
}

// check validates the origin in a command. A nil origin is valid.
func (o *Origin) check() error {
	if o == nil {
		return nil
	}
	if o.Node == "" || max(len(o.Node), len(o.Chosen)) > maxName ||
		max(len(o.Source), len(o.Destination), len(o.List)) > maxPlace {
		return invalid("invalid job origin on node %q", truncate(o.Node))
	}
	return nil
}

// choose returns a copy of the origin with the directories that were chosen on the given node.
func (o *Origin) choose(node string, p *Places) *Origin {
	if o == nil || node == "" {
		return o
	}
	return &Origin{Node: o.Node, Chosen: node, Source: p.Source, Destination: p.Destination, List: p.List}
}

// editOrigin applies the parts of an edit that affect the job's paths. The caller must store the
// job afterwards.
func (j *Job) editOrigin(c *EditJob) {
	if c.Origin != nil {
		j.Origin = c.Origin
		if j.Pass == 0 {
			// The recorded directories were chosen for the previous origin, and no pass has used
			// them yet.
			j.Places = nil
		}
	}
	if c.NewList && j.Places != nil {
		j.Places = clone(j.Places)
		j.Places.List = nil
	}
}

// addWorker records that a node was assigned a task of a job.
func (s *State) addWorker(id, node string) {
	old := s.jobs[id]
	i, found := slices.BinarySearch(old.Workers, node)
	if found || len(old.Workers) >= MaxWorkers {
		return
	}
	job := clone(old)
	job.Workers = slices.Insert(slices.Clone(old.Workers), i, node)
	s.putJob(job)
}

func (s *State) fixPlaces(old *Job, c FixPlaces) error {
	for _, place := range []json.RawMessage{c.Source, c.Destination, c.List} {
		if len(place) > maxPlace {
			return invalid("directory identity is too large (%d bytes)", len(place))
		}
	}
	if len(c.Node) > maxName {
		return invalid("node ID %q is too long", truncate(c.Node))
	}
	pass := old.Pass + 1
	switch old.State {
	case Pending, Waiting, Succeeded, Failed:
	case Running:
		pass = old.Pass
	default:
		return ErrJobState
	}
	if c.Pass != pass {
		return invalid("cannot record directories for pass %d: expected pass %d", c.Pass, pass)
	}
	places := &Places{Pass: c.Pass, Source: c.Source, Destination: c.Destination, List: c.List}
	if old.State == Running && old.Places != nil && old.Places.Pass == pass {
		if places.equal(old.Places) {
			return nil
		}
		return invalid("different directories are already recorded for pass %d", pass)
	}
	job := clone(old)
	job.Places, job.Origin = places, old.Origin.choose(c.Node, places)
	if c.Moved && old.State != Running {
		job.Unseen = old.Pass > 0
		s.newGeneration(job)
	}
	s.putJob(job)
	return nil
}

func (p *Places) equal(q *Places) bool {
	return p.Pass == q.Pass && bytes.Equal(p.Source, q.Source) && bytes.Equal(p.Destination, q.Destination) &&
		bytes.Equal(p.List, q.List)
}
