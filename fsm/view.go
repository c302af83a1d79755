package fsm

import "encoding/json"

// View is the subset of the state that is needed by a node that does not replicate the log: tokens,
// keys and settings. It omits jobs, because the leader serves requests about them.
type View struct {
	Index     uint64            `json:"index"`
	Level     int               `json:"level,omitempty"`
	ClusterID string            `json:"cluster_id,omitempty"`
	Settings  map[string]string `json:"settings,omitempty"`
	Draining  map[string]bool   `json:"draining,omitempty"`
	Keys      Keys              `json:"keys,omitzero"`
	Tokens    map[string]*Token `json:"tokens,omitempty"`

	AuthorityChain [][]byte `json:"authority_chain,omitempty"` // see LinkAuthority
}

// EncodeView returns the current View, encoded as JSON.
func (m *Machine) EncodeView() ([]byte, error) {
	m.mu.RLock()
	s := m.state
	v := View{s.index, s.level, s.clusterID, s.settings, s.draining, s.keys, s.tokens, s.authorityChain}
	m.mu.RUnlock() // the maps are copied on write, so they can be read without the lock
	return json.Marshal(v)
}

// Adopt installs a view produced by EncodeView. It does not modify the state built from the log,
// but Read returns the view instead of that state for as long as the view is newer. Adopt ignores a
// view that is older than the data that Read currently returns.
func (m *Machine) Adopt(text []byte) error { return m.adopt(text, false) }

// ReplaceView is like Adopt, but also accepts a view that is older than the previous one. It is
// meant for the first view from a new leader, whose log may be shorter if the cluster was
// recovered.
func (m *Machine) ReplaceView(text []byte) error { return m.adopt(text, true) }

func (m *Machine) adopt(text []byte, replace bool) error {
	var v View
	if err := json.Unmarshal(text, &v); err != nil {
		return err
	}
	if err := checkKnownLevel(v.Level); err != nil {
		return err
	}
	s := newState()
	s.index, s.level, s.clusterID, s.settings, s.draining, s.keys, s.tokens = v.Index, v.Level, v.ClusterID, v.Settings, v.Draining, v.Keys, v.Tokens
	s.authorityChain = v.AuthorityChain
	m.mu.Lock()
	defer m.mu.Unlock()
	if replace || v.Index > m.visibleState().index {
		m.view = s
		m.signal()
	}
	return nil
}

// visibleState returns the state that Read shows. The caller must hold mu.
func (m *Machine) visibleState() *State {
	if m.view != nil && m.view.index > m.state.index {
		return m.view
	}
	return m.state
}

// ShowsView reports whether Read currently shows a view, which has no jobs, instead of the full
// state.
func (m *Machine) ShowsView() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.visibleState() != m.state
}
