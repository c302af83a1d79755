package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// keyHandlers serves the routes for rotating the cluster key.
type keyHandlers struct {
	node     string // this node's ID
	keys     Keys   // may be nil
	state    *localState
	proposer *proposer
	log      *slog.Logger

	issuer      Issuer // may be nil
	invitations *invitationHandlers
}

// Keys reports which cluster keys each node has.
type Keys interface {
	// KeyNodes queries all nodes for their keys.
	KeyNodes(ctx context.Context) []client.KeyNode
}

// keyRotation is the status of a key rotation, with the details needed to plan its next step.
type keyRotation struct {
	client.KeyStatus
	began    string // the key in use when the current rotation began
	changed  bool   // an earlier rotation has completed
	retiring bool   // a node still accepts the key that the previous rotation has retired
	blockers []keyBlocker
}

// keyBlocker is a problem that blocks the next rotation step. node is set if skipping that node
// would resolve it.
type keyBlocker struct{ node, text string }

const (
	keysPath       = "/v1/key"
	keyStepTimeout = 3 * time.Second // how long to wait for nodes and resealing before rejecting a step
	keyPoll        = 100 * time.Millisecond
	maxKeyNodes    = 1000
	newKeyTimeout  = 20 * time.Second
	rotateNew      = "brigade ctl key rotate --new"
	rotateSwitch   = "brigade ctl key rotate --switch"
	rotateFinish   = "brigade ctl key rotate --finish"
)

// rotation returns the current status of the key rotation.
func (h *keyHandlers) rotation(ctx context.Context) (*keyRotation, error) {
	if h.keys == nil {
		return nil, problemf(http.StatusConflict, client.CodeConflict, "no cluster key", "this node has no cluster key because it runs standalone on loopback")
	}
	var keys fsm.Keys
	var sealed []string
	nodes := h.keys.KeyNodes(ctx)
	h.state.Read(func(state *fsm.State) {
		keys = state.Keys()
		if keys.Old == "" {
			return
		}
		for _, job := range state.SealedWith(keys.Old) {
			sealed = append(sealed, job.ID)
		}
		for _, name := range state.SettingsSealedWith(keys.Old) {
			sealed = append(sealed, "setting "+name)
		}
		for _, r := range state.RemotesSealedWith(keys.Old) {
			sealed = append(sealed, "remote "+r.Name)
		}
	})
	return newKeyRotation(keys, nodes, sealed, h.node), nil
}

// newKeyRotation derives the rotation status from the state and the nodes' reports. If the state
// does not name a current key, the key used by node self is assumed.
func newKeyRotation(keys fsm.Keys, nodes []client.KeyNode, sealed []string, self string) *keyRotation {
	d := &keyRotation{changed: len(keys.Retired) > 0, began: keys.Began, KeyStatus: client.KeyStatus{
		Phase: client.KeySettled, Current: keys.Current, Other: keys.Old, Nodes: nodes, Sealed: append([]string{}, sealed...),
		Waits: []string{},
	}}
	for i := range nodes {
		n := &nodes[i]
		// never nil, even if the node did not respond
		n.Accepts, n.Leftover = append([]string{}, n.Accepts...), append([]string{}, n.Leftover...)
		if d.Current == "" && n.ID == self {
			d.Current = n.Uses
		}
	}
	if keys.Old != "" {
		d.Phase = client.KeySwitched
		d.checkSwitched()
	} else {
		d.checkOffered(keys)
	}
	for _, w := range d.blockers {
		d.Waits = append(d.Waits, w.text)
	}
	d.Next = d.nextStep()
	return d
}

// keyNodeLabel returns the name of a node for messages.
func keyNodeLabel(n *client.KeyNode) string {
	return fmt.Sprintf("node %s (%s)", cmp.Or(n.Name, n.ID), n.Address)
}

// addBlocker records a problem that blocks the next step.
func (d *keyRotation) addBlocker(node, format string, args ...any) {
	d.blockers = append(d.blockers, keyBlocker{node, fmt.Sprintf(format, args...)})
}

// checkPresent reports whether n responded without a problem. Otherwise it adds a blocker, unless n
// has left the cluster.
func (d *keyRotation) checkPresent(n *client.KeyNode) bool {
	switch {
	case n.State == client.Left:
		return false
	case n.Uses == "" && n.Problem == "":
		advice := "start it with both keys in its key file, or continue with --without %s and give it the new key before restarting it"
		if d.allManaged() {
			advice = "start it, or continue with --without %s and let it join again with a new invitation"
		}
		d.addBlocker(n.ID, "%s is %s: %s", keyNodeLabel(n), n.State, fmt.Sprintf(advice, cmp.Or(n.Name, n.ID)))
	case n.Problem != "":
		d.addBlocker("", "%s: %s", keyNodeLabel(n), n.Problem)
	default:
		return true
	}
	return false
}

// allManaged reports whether every node that responded manages its key file.
func (d *keyRotation) allManaged() bool {
	return !slices.ContainsFunc(d.Nodes, func(n client.KeyNode) bool { return n.Uses != "" && !n.Managed })
}

// howToStart returns the instructions for starting a rotation.
func (d *keyRotation) howToStart() string {
	if d.allManaged() {
		return "run " + rotateNew
	}
	return "run brigade keygen --add FILE on one node's key file, then copy FILE to the others"
}

// checkOffered detects a new key and checks that all nodes have the same one.
func (d *keyRotation) checkOffered(keys fsm.Keys) {
	offered := map[string][]string{}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		for _, key := range n.Accepts {
			switch {
			case keys.IsRetired(key):
				d.retiring = true
				d.addBlocker("", "%s has not yet learned that the old key %s is retired", keyNodeLabel(n), key)
			case key != d.Current:
				offered[key] = append(offered[key], keyNodeLabel(n))
			}
		}
	}
	switch len(offered) {
	case 0:
		return
	case 1:
	default:
		var all []string
		for key, names := range offered {
			all = append(all, key+" on "+strings.Join(names, ", "))
		}
		slices.Sort(all)
		d.Phase = client.KeyOffered
		advice := "copy the same key file to all of them"
		if d.allManaged() {
			advice = d.howToStart()
		}
		d.addBlocker("", "the nodes have different new keys: %s; %s", strings.Join(all, "; "), advice)
		return
	}
	d.Phase = client.KeyOffered
	for key := range offered {
		d.Other = key
	}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		switch {
		case !d.checkPresent(n):
		case n.Uses != d.Current:
			d.addBlocker("", "%s uses key %s: add key %s to its key file", keyNodeLabel(n), n.Uses, d.Current)
		case !slices.Contains(n.Accepts, d.Other) && n.Managed:
			d.addBlocker("", "%s does not have the new key: run %s", keyNodeLabel(n), rotateNew)
		case !slices.Contains(n.Accepts, d.Other):
			d.addBlocker("", "%s does not have the new key: copy the key file that contains both keys to it", keyNodeLabel(n))
		}
	}
}

// checkSwitched checks that no node or secret still depends on the old key.
func (d *keyRotation) checkSwitched() {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if d.checkPresent(n) && n.Uses != d.Current {
			d.addBlocker("", "%s does not use key %s yet: it needs both keys in its key file", keyNodeLabel(n), d.Current)
		}
	}
	if len(d.Sealed) > 0 {
		first := d.Sealed[:min(len(d.Sealed), 5)]
		d.addBlocker("", "jobs, remotes or settings still have secrets encrypted with the old key (%d, including %s); "+
			"re-encryption normally takes seconds, otherwise check the leader's log",
			len(d.Sealed), strings.Join(first, ", "))
	}
}

// nextStep returns instructions for the operator's next step.
func (d *keyRotation) nextStep() string {
	switch {
	case len(d.Waits) > 0:
		return d.Waits[0]
	case d.Phase == client.KeyOffered:
		return rotateSwitch
	case d.Phase == client.KeySwitched:
		return rotateFinish
	}
	for i := range d.Nodes {
		if n := &d.Nodes[i]; n.Problem != "" {
			return keyNodeLabel(n) + ": " + n.Problem
		}
	}
	for i := range d.Nodes {
		if n := &d.Nodes[i]; len(n.Leftover) > 0 {
			return fmt.Sprintf("remove the old key from the key files: %s", cmdline.New("keygen", "FILE").With("--remove", n.Leftover[0]))
		}
	}
	return "nothing to do; to rotate the key, " + d.howToStart()
}

// checkBlockers returns an error that explains why the next step is blocked, or nil if it is not.
// The argument without lists unreachable nodes to skip.
func (d *keyRotation) checkBlockers(without []string) error {
	for _, id := range without {
		at := slices.IndexFunc(d.Nodes, func(n client.KeyNode) bool { return n.ID == id })
		switch {
		case at < 0:
			return keyConflict("cannot skip unknown node %q", id)
		case d.Nodes[at].Uses != "" || d.Nodes[at].Problem != "":
			return keyConflict("%s is reachable and cannot be skipped", keyNodeLabel(&d.Nodes[at]))
		}
	}
	var rest []string
	for _, w := range d.blockers {
		if w.node == "" || !slices.Contains(without, w.node) {
			rest = append(rest, w.text)
		}
	}
	if len(rest) > 0 {
		return keyConflict("%s", strings.Join(rest, "; "))
	}
	return nil
}

func keyConflict(format string, args ...any) error {
	return problemf(http.StatusConflict, client.CodeKeyState, "not allowed at this stage of the key rotation", format, args...)
}

func (h *keyHandlers) show(ctx context.Context, _ *request) (*response, error) {
	d, err := h.rotation(ctx)
	if err != nil {
		return nil, err
	}
	return &response{document: &d.KeyStatus}, nil
}

// keyStep is one step of a key rotation. Its plan function returns the command for the step, an
// error if the step is blocked, or a nil command if the step has already been taken.
type keyStep struct {
	name    string
	verb    string // name of the action in the history
	summary string
	plan    func(d *keyRotation, without []string) (fsm.Command, error)

	spreads bool          // the step begins by giving the nodes a new key
	timeout time.Duration // 0 means the default for writes
}

func keySteps() []keyStep {
	return []keyStep{
		{
			name: "new", verb: "key-use", plan: planKeySwitch, spreads: true, timeout: newKeyTimeout,
			summary: "Give a new cluster key to the nodes that manage their key file, and switch to it",
		},
		{name: "switch", verb: "key-use", plan: planKeySwitch, summary: "Switch to the new cluster key while still accepting the old one"},
		{name: "back", verb: "key-back", plan: planKeyBack, summary: "Switch back to the old cluster key"},
		{name: "finish", verb: "key-end", plan: planKeyFinish, summary: "Stop accepting the old cluster key"},
	}
}

// spreadKey gives a new key to the nodes that manage their key file. If some nodes do not, the key
// is the one that the operator has added to their files.
func (h *keyHandlers) spreadKey(ctx context.Context, without []string) error {
	// A node would reject the new key until it has dropped the retired one.
	d, err := h.await(ctx, func(d *keyRotation) bool { return !d.retiring })
	if err != nil || d.Phase == client.KeySwitched || h.issuer == nil {
		return err
	}
	// Create no key while a node is missing, because the switch would be rejected.
	absent := &keyRotation{KeyStatus: client.KeyStatus{Nodes: d.Nodes}}
	for i := range d.Nodes {
		absent.checkPresent(&d.Nodes[i])
	}
	if err := absent.checkBlockers(without); err != nil {
		return err
	}
	source := h.node
	for i := range d.Nodes {
		switch n := &d.Nodes[i]; {
		case n.Uses == "" || n.Managed:
		case len(n.Accepts) < 2:
			return keyConflict("%s was given a key file, which Brigade does not change: run brigade keygen --add FILE "+
				"there, copy FILE to the other nodes that were given one, and try again", keyNodeLabel(n))
		default:
			source = n.ID
		}
	}
	if err := h.issuer.SpreadKey(ctx, source); err != nil {
		return keyConflict("cannot give the new key to all nodes: %v; try again", err)
	}
	return nil
}

func planKeySwitch(d *keyRotation, without []string) (fsm.Command, error) {
	switch {
	case d.Phase == client.KeySwitched && d.Current != d.began:
		return nil, nil
	case d.Phase == client.KeySwitched: // switching again after switching back
		return d.swap()
	case d.Phase == client.KeySettled:
		return nil, keyConflict("no node has a new key: %s", d.howToStart())
	}
	if err := d.checkBlockers(without); err != nil {
		return nil, err
	}
	return fsm.SwitchKey{From: d.Current, To: d.Other}, nil
}

func planKeyBack(d *keyRotation, _ []string) (fsm.Command, error) {
	if d.Phase != client.KeySwitched {
		return nil, keyConflict("there is no previous key to switch back to")
	}
	if d.Current == d.began {
		return nil, nil
	}
	return d.swap()
}

// swap returns a command that exchanges the roles of the two accepted keys.
func (d *keyRotation) swap() (fsm.Command, error) {
	for i := range d.Nodes {
		if n := &d.Nodes[i]; n.Uses != "" && !slices.Contains(n.Accepts, d.Other) {
			return nil, keyConflict("%s no longer has key %s: add it back to the node's key file first", keyNodeLabel(n), d.Other)
		}
	}
	return fsm.SwitchKey{From: d.Current, To: d.Other}, nil
}

func planKeyFinish(d *keyRotation, without []string) (fsm.Command, error) {
	switch d.Phase {
	case client.KeySettled:
		if d.changed {
			return nil, nil
		}
		return nil, keyConflict("no key rotation is in progress; to start one, %s", d.howToStart())
	case client.KeyOffered:
		return nil, keyConflict("the new key is not in use yet; run %s first", rotateSwitch)
	}
	if err := d.checkBlockers(without); err != nil {
		return nil, err
	}
	return fsm.RetireKey{Key: d.Other}, nil
}

// step returns the handler for a rotation step. The handler waits briefly for nodes that have not
// yet applied the previous step.
func (h *keyHandlers) step(step keyStep) func(context.Context, *request) (*response, error) {
	return func(ctx context.Context, in *request) (*response, error) {
		var wanted client.KeyStep
		if err := decodeOptional(in.body, &wanted); err != nil {
			return nil, err
		}
		if len(wanted.Without) > maxKeyNodes {
			return nil, badRequest("too many nodes (maximum %d)", maxKeyNodes)
		}
		if in.replay != nil {
			return h.show(ctx, in)
		}
		if step.spreads {
			if err := h.spreadKey(ctx, wanted.Without); err != nil {
				return nil, err
			}
		}
		cmd, d, err := h.plan(ctx, step, wanted.Without)
		if _, retires := cmd.(fsm.RetireKey); retires {
			err = h.invitations.linkAuthority(ctx, d.Other, d.Current)
		}
		if err != nil {
			return nil, err
		}
		if cmd != nil {
			target := d.Current + " " + d.Other
			if len(wanted.Without) > 0 {
				target += " without " + strings.Join(wanted.Without, " ")
			}
			if err := h.proposer.propose(ctx, in, step.verb, target, cmd); err != nil {
				return nil, err
			}
			h.log.Info("cluster key rotation step completed", "step", step.name, "current", d.Current, "other", d.Other, "without", wanted.Without, "by", in.caller)
		}
		// The nodes drop a retired key a moment later, and only then is the next step known.
		d, err = h.await(ctx, func(d *keyRotation) bool { return d.Phase != client.KeySettled || len(d.Waits) == 0 })
		if err != nil {
			return nil, err
		}
		return &response{document: &d.KeyStatus}, nil
	}
}

func (h *keyHandlers) plan(ctx context.Context, step keyStep, without []string) (fsm.Command, *keyRotation, error) {
	d, err := h.await(ctx, func(d *keyRotation) bool {
		_, err := step.plan(d, without)
		return err == nil || d.Phase != client.KeySwitched
	})
	if err != nil {
		return nil, nil, err
	}
	cmd, err := step.plan(d, without)
	return cmd, d, err
}

// await returns the status of the rotation once it satisfies done, or after keyStepTimeout.
func (h *keyHandlers) await(ctx context.Context, done func(*keyRotation) bool) (*keyRotation, error) {
	deadline := time.Now().Add(keyStepTimeout)
	for {
		d, err := h.rotation(ctx)
		if err != nil || done(d) || time.Now().After(deadline) {
			return d, err
		}
		if !tick.Sleep(ctx, keyPoll) {
			return d, nil
		}
	}
}
