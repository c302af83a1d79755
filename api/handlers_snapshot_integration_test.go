//go:build integration

package api

import (
	"errors"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

func (b *bench) download(allowStale bool) (text []byte, err error) {
	err = b.client.Snapshot(b.t.Context(), allowStale, func(r io.Reader) (err error) {
		text, err = io.ReadAll(r)
		return err
	})
	return text, err
}

func TestSnapshotIsStaleOnlyWithoutLeader(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if got, err := b.download(true); err != nil || string(got) != "snapshot of "+benchNode+", stale false" {
		t.Errorf("Snapshot(allowStale) with a leader = %q, %v; want a current one", got, err)
	}
	b.leads("")
	if got, err := b.download(true); err != nil || string(got) != "snapshot of "+benchNode+", stale true" {
		t.Errorf("Snapshot(allowStale) without a leader = %q, %v; want a stale one", got, err)
	}
	var p *client.Problem
	if got, err := b.download(false); !errors.As(err, &p) || p.Code() != client.CodeNoLeader {
		t.Errorf("Snapshot() without a leader = %q, %v; want the problem %s", got, err, client.CodeNoLeader)
	}
}

func TestStatelessNodeRelaysSnapshot(t *testing.T) {
	t.Parallel()
	worker, _, _ := pair(t, func(c *Config) { c.Members = withoutState{c.Members} })
	if got, err := worker.download(false); err != nil || string(got) != "snapshot of node-2, stale false" {
		t.Errorf("Snapshot() = %q, %v; want the leader's", got, err)
	}
}
