//go:build integration

// Package feeds tests the sources of changes against real servers.
package feeds

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// source returns a source on a server. The path is BUCKET/PREFIX, or "" for all buckets.
func source(t *testing.T, s *servers.S3Server, path string) *job.Side {
	at, err := store.Parse("s3://" + path + "?region=us-east-1&endpoint=" + s.URL)
	check(t, err)
	return &job.Side{Role: store.RoleSource, At: at, Credentials: store.Credentials{AccessKey: s.AccessKey, SecretKey: s.SecretKey}}
}

// watch subscribes as a node does.
func watch(t *testing.T, side *job.Side, spec fsm.Spec, guard *store.Guard) *feedtest.Sink {
	spec.Version = fsm.SpecVersion
	if !spec.Watch.Enabled() {
		spec.Watch.Source = fsm.WatchAuto
	}
	text, err := json.Marshal(spec)
	check(t, err)
	env := &job.Env{Stores: job.Providers(), Own: guard}
	return new(feedtest.Sink).Start(t, func(ctx context.Context, sink change.Sink) error {
		return env.Watch(ctx, job.Sides{Source: side}, &fsm.Job{ID: "move", Spec: text, Limits: job.LimitsOf(spec)}, sink)
	})
}

func awaitAdvice(t *testing.T, sink *feedtest.Sink, want string) {
	t.Helper()
	r := sink.Await("advice", func(r feedtest.Reports) bool { return r.Advice+r.Kind != "" })
	if !strings.Contains(r.Advice, want) || r.Err != nil {
		t.Errorf("Watch() reported %+v, want it to block after advice with %q", r, want)
	}
}
