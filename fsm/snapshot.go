package fsm

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
)

// snapshotHeader is the first line of a snapshot. A snapshot consists of a FormatVersion byte and
// lines of JSON: the header, followed by the jobs, cuts and tasks, each sorted by ID.

type snapshotHeader struct {
	Index    uint64 `json:"index"`
	LastTask uint64 `json:"last_task"`
	Jobs     int    `json:"jobs"`
	Cuts     int    `json:"cuts"`
	Tasks    int    `json:"tasks"`

	ClusterID string            `json:"cluster_id,omitempty"`
	Settings  map[string]string `json:"settings,omitempty"`
	Draining  map[string]bool   `json:"draining,omitempty"`
	Keys      Keys              `json:"keys,omitzero"`

	Tokens      map[string]*Token    `json:"tokens,omitempty"`
	History     []Event              `json:"history,omitempty"`
	LastEvent   uint64               `json:"last_event,omitempty"`
	Idempotency []*IdempotencyRecord `json:"done,omitempty"`

	Notices        []*Notice               `json:"notices,omitempty"`
	LastNotice     uint64                  `json:"last_notice,omitempty"`
	DroppedNotices uint64                  `json:"dropped_notices,omitempty"`
	LastNotified   map[string]LastNotified `json:"told,omitempty"`

	Level int `json:"level,omitempty" level:"1"`

	NodeNames    []NodeName         `json:"node_names,omitempty" level:"2"`
	Remotes      map[string]*Remote `json:"remotes,omitempty" level:"2"`
	Destinations []*Destination     `json:"destinations,omitempty" level:"3"`
	Addresses    map[string]string  `json:"addresses,omitempty" level:"5"`
	Links        Links              `json:"links,omitzero" level:"5"`
	FormerRoutes []Route            `json:"former_routes,omitempty" level:"6"`

	Invitations    []*Invitation `json:"invitations,omitempty" level:"4"`
	AuthorityChain [][]byte      `json:"authority_chain,omitempty" level:"4"`

	SeenEntries map[string]Digests `json:"seen_entries,omitempty" level:"4"`
}

type savedCut struct {
	Job string `json:"job"`
	ID  uint64 `json:"id"`
	Cut *Cut   `json:"cut"`
}

// snapshot holds pointers to the state's immutable values. Apply is blocked only while the pointers
// are collected.
type snapshot struct {
	header snapshotHeader
	jobs   []*Job
	cuts   []savedCut
	tasks  []*Task
}

func (s *State) snapshot() *snapshot {
	n := &snapshot{
		header: snapshotHeader{
			Index: s.index, LastTask: s.lastTask, ClusterID: s.clusterID, Settings: s.settings, Draining: s.draining, Keys: s.keys,
			Tokens: s.tokens, History: s.history, LastEvent: s.lastEvent, Idempotency: s.idempotency,
			Notices: s.notices, LastNotice: s.lastNotice, DroppedNotices: s.droppedNotices, LastNotified: s.lastNotified,
			Level: s.level, NodeNames: s.nodeNames, Remotes: s.remotes, Destinations: s.destinations, Addresses: s.addresses,
			Invitations: s.invitations, AuthorityChain: s.authorityChain, SeenEntries: s.seenEntries, Links: s.links,
			FormerRoutes: s.formerRoutes,
		},
		jobs: make([]*Job, 0, len(s.jobs)), tasks: make([]*Task, 0, len(s.tasks)),
	}
	n.jobs, n.tasks = slices.AppendSeq(n.jobs, maps.Values(s.jobs)), slices.AppendSeq(n.tasks, maps.Values(s.tasks))
	for job, cuts := range s.cuts {
		n.cuts = slices.Grow(n.cuts, len(cuts))
		for id, c := range cuts {
			n.cuts = append(n.cuts, savedCut{job, id, c})
		}
	}
	n.header.Jobs, n.header.Cuts, n.header.Tasks = len(n.jobs), len(n.cuts), len(n.tasks)
	return n
}

// check rejects a snapshot that has a field above its own level, because a node that supports only
// that level could not read it.
func (n *snapshot) check() error {
	check := func(v any) error {
		if need, what := levelOf(reflect.ValueOf(v)); need > n.header.Level {
			return fmt.Errorf("write snapshot: %w: %s requires level %d, but the state is at level %d", ErrLevel, what, need, n.header.Level)
		}
		return nil
	}
	return cmp.Or(check(n.header), check(n.jobs), check(n.cuts), check(n.tasks))
}

// write encodes the snapshot in a canonical order, so that all nodes produce the same bytes.
func (n *snapshot) write(w io.Writer) error {
	slices.SortFunc(n.jobs, func(a, b *Job) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(n.cuts, func(a, b savedCut) int { return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.ID, b.ID)) })
	slices.SortFunc(n.tasks, func(a, b *Task) int { return cmp.Compare(a.ID, b.ID) })

	buf := bufio.NewWriterSize(w, 64<<10)
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	err := cmp.Or(buf.WriteByte(FormatVersion), enc.Encode(n.header),
		encodeAll(enc, n.jobs), encodeAll(enc, n.cuts), encodeAll(enc, n.tasks))
	if err == nil {
		err = buf.Flush()
	}
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

func encodeAll[T any](enc *json.Encoder, values []T) error {
	for _, v := range values {
		if err := enc.Encode(v); err != nil {
			return err
		}
	}
	return nil
}

// readSnapshot is the inverse of write. It also rebuilds the derived indexes.
func readSnapshot(r io.Reader) (*State, error) {
	buf := bufio.NewReaderSize(r, 64<<10)
	version, err := buf.ReadByte()
	if err != nil {
		return nil, fmt.Errorf("read format version: %w", err)
	}
	if version != FormatVersion {
		return nil, fmt.Errorf("%w: the snapshot has version %d, but this binary supports version %d", ErrUnknownFormat, version, FormatVersion)
	}
	dec := json.NewDecoder(buf)
	dec.DisallowUnknownFields()
	h, err := readHeader(dec)
	if err != nil {
		return nil, fmt.Errorf("read header: %w", err)
	}
	s := newState()
	s.index, s.lastTask, s.level = h.Index, h.LastTask, h.Level
	s.clusterID, s.settings, s.draining = h.ClusterID, h.Settings, h.Draining
	s.keys, s.nodeNames, s.remotes, s.destinations = h.Keys, h.NodeNames, h.Remotes, h.Destinations
	s.seenEntries, s.addresses, s.links, s.formerRoutes = h.SeenEntries, h.Addresses, h.Links, h.FormerRoutes
	if slices.Contains(h.Invitations, nil) {
		return nil, fmt.Errorf("read header: %w: an invitation is empty", ErrInvalid)
	}
	s.invitations, s.authorityChain = h.Invitations, h.AuthorityChain
	s.tokens, s.history, s.lastEvent, s.idempotency = h.Tokens, h.History, h.LastEvent, h.Idempotency
	s.notices, s.lastNotice, s.droppedNotices, s.lastNotified = h.Notices, h.LastNotice, h.DroppedNotices, h.LastNotified
	if err := s.readJobs(dec, h.Jobs); err != nil {
		return nil, err
	}
	if err := s.readCuts(dec, h.Cuts); err != nil {
		return nil, err
	}
	if err := s.readTasks(dec, h.Tasks); err != nil {
		return nil, err
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("%w: trailing data after the last task", ErrUnknownFormat)
	}
	return s, nil
}

// readHeader decodes the snapshot's header. It checks the level first, so that a snapshot from a
// newer version is reported as such, and not as having an unknown field.
func readHeader(dec *json.Decoder) (h snapshotHeader, err error) {
	var text json.RawMessage
	if err := dec.Decode(&text); err != nil {
		return h, err
	}
	var of struct{ Level int }
	if err := json.Unmarshal(text, &of); err != nil {
		return h, err
	}
	if err := checkKnownLevel(of.Level); err != nil {
		return h, err
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	return h, strict.Decode(&h)
}

func (s *State) readJobs(dec *json.Decoder, n int) error {
	for range n {
		j := new(Job)
		if err := dec.Decode(j); err != nil {
			return fmt.Errorf("read job: %w", err)
		}
		if (j.Parent == "") != (j.Child == nil && !j.IsFollower()) {
			return fmt.Errorf("read job %q: %w: it is an incomplete child job", j.ID, ErrInvalid)
		}
		s.storeJob(j)
	}
	for id := range s.families {
		if parent := s.jobs[id]; parent == nil || !parent.IsParent() {
			return fmt.Errorf("read jobs: %w: the parent job %q does not exist", ErrInvalid, id)
		}
	}
	return cmp.Or(s.checkFollowers(), s.checkWriters())
}

// checkWriters returns an error unless every current writer of a destination is a located job.
func (s *State) checkWriters() error {
	for _, d := range s.destinations {
		if d == nil || slices.ContainsFunc(d.Writers, func(w Writer) bool {
			return w.Left == 0 && (s.jobs[w.Job] == nil || !s.jobs[w.Job].writes())
		}) {
			return fmt.Errorf("read jobs: %w: the writer of a destination does not exist", ErrInvalid)
		}
	}
	return nil
}

// checkFollowers returns an error unless followers and their jobs refer to each other.
func (s *State) checkFollowers() error {
	for _, j := range s.jobs {
		root := s.jobs[j.Root()]
		orphan := j.IsFollower() && (root == nil || s.jobs[j.Owner] == nil || !slices.Contains(s.Followers(root), j))
		if orphan || slices.ContainsFunc(s.Followers(j), func(f *Job) bool { return f == nil || !f.IsFollower() }) {
			return fmt.Errorf("read jobs: %w: a follower or its job does not exist", ErrInvalid)
		}
	}
	return nil
}

func (s *State) readCuts(dec *json.Decoder, n int) error {
	for range n {
		var c savedCut
		if err := dec.Decode(&c); err != nil {
			return fmt.Errorf("read cut: %w", err)
		}
		j := s.jobs[c.Job]
		if j == nil || c.Cut == nil {
			return fmt.Errorf("read cut %d: %w: the cut is empty, or its job %q does not exist", c.ID, ErrInvalid, c.Job)
		}
		s.putCut(j.ID, c.ID, c.Cut)
	}
	return nil
}

func (s *State) readTasks(dec *json.Decoder, n int) error {
	names := map[string]string{} // interned node IDs and task kinds, which many tasks share
	for range n {
		t := new(Task)
		if err := dec.Decode(t); err != nil {
			return fmt.Errorf("read task: %w", err)
		}
		j := s.jobs[t.Job]
		if j == nil || t.ID > s.lastTask || s.tasks[t.ID] != nil {
			return fmt.Errorf("read task %d: %w: the task ID is invalid, or its job %q does not exist", t.ID, ErrInvalid, t.Job)
		}
		t.Job, t.Node, t.Kind = j.ID, intern(names, t.Node), TaskKind(intern(names, string(t.Kind)))
		if c := s.Cut(t.Job, t.Cut); c != nil {
			t.From, t.To = shareBytes(t.From, c.From), shareBytes(t.To, c.To)
		}
		s.putTask(t)
	}
	return nil
}

// intern returns the first string seen that equals s, so that duplicates can be garbage collected.
func intern(seen map[string]string, s string) string {
	if first, ok := seen[s]; ok {
		return first
	}
	seen[s] = s
	return s
}

// shareBytes returns b if it equals a, so that the two can share memory. Otherwise it returns a.
func shareBytes(a, b []byte) []byte {
	if bytes.Equal(a, b) {
		return b
	}
	return a
}
