//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// remoteJob writes to its destination through a remote of the cluster, which has the job's name.
const remoteJob = "job1"

func (j *job) usesRemote() bool { return j.id == remoteJob && !j.old }

// putRemote creates or replaces the job's remote. Each call switches to the keys of the other
// account, and sets a field that tells the versions apart and has no effect on a running job.
func (j *job) putRemote(ctx context.Context, method, path string) error {
	j.rotations++
	account := j.accounts[j.rotations%len(j.accounts)]
	return j.insist(ctx, j.remoteRand, request{method: method, path: path, revision: "*", body: encode(map[string]any{
		"name": j.id, "provider": "s3", "endpoint": j.destination.url, "region": j.gateway.Region,
		"access_key": account.AccessKey, "secret_key": account.SecretKey, "options": j.remoteOptions(),
	})})
}

func (j *job) remoteOptions() map[string]string {
	if j.rotations%2 == 0 {
		return nil
	}
	return map[string]string{"requester_pays": "false"}
}

// addRemote adds the job's remote before the job is submitted. If the job has been removed, the
// remote must be removable too, and is added anew.
func (j *job) addRemote(ctx context.Context) error {
	if j.rotations > 0 {
		if err := j.insist(ctx, j.rand, request{method: http.MethodDelete, path: "/v1/remotes/" + j.id}); err != nil {
			return err
		}
	}
	return j.putRemote(ctx, http.MethodPost, "/v1/remotes")
}

// judgeRemote checks that the remote has the last change that was acknowledged, and knows its job.
func (j *job) judgeRemote(ctx context.Context) error {
	return j.ask(ctx, j.rand, "the remote has its last change", func(ctx context.Context, c *caller) (bool, error) {
		r, err := c.Remote(ctx, j.id)
		if err != nil || r.Stale {
			return false, err
		}
		current := len(r.Definition.Options) == len(j.remoteOptions()) && r.Problem == ""
		if !current || len(r.Jobs) != 1 || r.Jobs[0].ID != j.id {
			return false, fmt.Errorf("after %d changes it is %+v", j.rotations, r.RemoteInfo)
		}
		return true, nil
	})
}

// finishRotating is like finish, but meanwhile keeps replacing the key of the job's remote, if it
// has one.
func (j *job) finishRotating(ctx context.Context, since time.Time, healed bool) (*client.Job, error) {
	if !j.usesRemote() {
		return j.finish(ctx, since, healed)
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	rotated := make(chan error, 1)
	go func() {
		var err error
		for err == nil && tick.Sleep(running, time.Duration(j.remoteRand.Int64N(int64(4*time.Second)))) {
			err = j.putRemote(ctx, http.MethodPut, "/v1/remotes/"+j.id)
		}
		rotated <- err
	}()
	d, err := j.finish(ctx, since, healed)
	stop()
	if err := errors.Join(err, <-rotated); err != nil {
		return nil, err
	}
	return d, j.judgeRemote(ctx)
}
