package gatecheck

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/job/users"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// digestSettings summarizes the source's late settings and users, as far as the job carries them.
// No event reports a change to those.
func digestSettings(ctx context.Context, env *job.Env, buckets []job.Sides, spec *fsm.Spec) (*client.GateFindings, error) {
	names := slices.DeleteFunc(fsm.LateSettings(), func(name string) bool { return !slices.Contains(spec.Buckets.Settings, name) })
	var requests errgroup.Group
	requests.SetLimit(concurrency)
	var usersDigest string
	if spec.Migration.Users {
		requests.Go(func() (err error) {
			callAdmin, done := env.OpenAdmin(ctx, buckets[0].Source)
			defer done()
			usersDigest, err = users.Digest(ctx, callAdmin)
			return err
		})
	}
	lines := make([]string, len(buckets))
	for i, s := range buckets {
		requests.Go(func() (err error) {
			lines[i], err = describeSettings(ctx, env, s.Source, names)
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return nil, fmt.Errorf("read the source's settings and users: %w", err)
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "") + usersDigest))
	return &client.GateFindings{Settings: hex.EncodeToString(sum[:])}, nil
}

// describeSettings returns a line for each of the named settings that a bucket has. It omits those that
// the job can never read, which the passes report.
func describeSettings(ctx context.Context, env *job.Env, side *job.Side, names []string) (string, error) {
	var lines strings.Builder
	err := withS3(ctx, env, side, func(opened *s3.Store) error {
		bucket := survey.NewBucket(opened, env.Retry)
		for _, name := range names {
			value, err := bucket.Setting(ctx, name)
			if store.ClassOf(err).MayPass() {
				return err
			}
			if value.IsSet() {
				fmt.Fprintln(&lines, side.At.Bucket, name, value.Digest)
			}
		}
		return ctx.Err()
	})
	return lines.String(), err
}
