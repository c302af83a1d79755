package peers

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
)

// oldNodeTimeout is how long a starting node waits for a member that it last saw with an old release.
// A member that responds later is rejected when it joins.
const oldNodeTimeout = 3 * time.Second

// CheckNoOldNodes returns an error if a member that a data directory knows is running a release that is
// too old for a rolling upgrade. It writes nothing, so that release can still use the directory. It calls
// keys only if there is a member to ask.
func CheckNoOldNodes(ctx context.Context, dir string, keys func() ([]keyring.Key, error)) error {
	self, members := cluster.SavedPeersBelow(dir, fsm.MinLevel)
	if len(members) == 0 {
		return nil
	}
	valid, err := keys()
	if err != nil {
		return err
	}
	id, err := keyring.NewPeerIdentity(valid, self)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, oldNodeTimeout)
	defer cancel()
	nodes := make([]buildinfo.OldNode, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() { nodes[i] = buildinfo.OldNode{Name: cmp.Or(m.Name, m.Peer), Version: versionOf(ctx, id, m)} })
	}
	calls.Wait()
	isCurrent := func(n buildinfo.OldNode) bool { return !buildinfo.IsTooOld(n.Version) }
	return buildinfo.CheckRollingUpgrade(slices.DeleteFunc(nodes, isCurrent))
}

// versionOf returns the version that a member runs, or "" if it does not respond. Every release serves
// the call.
func versionOf(ctx context.Context, id *keyring.PeerIdentity, m cluster.Member) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+m.ID+selfPath, strings.NewReader("{}"))
	if err != nil {
		return ""
	}
	resp, err := rpc.ClientAt(id, fsm.MaxLevel, m.ID, m.Peer).Do(req)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	var self struct {
		Version string `json:"version"`
	}
	if json.NewDecoder(io.LimitReader(resp.Body, maxRequest)).Decode(&self) != nil {
		return ""
	}
	return self.Version
}
