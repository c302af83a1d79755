//go:build integration && nightly

package interop_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
)

func newName() string { return "test-" + strings.ToLower(rand.Text()[:12]) }

// migrate copies one bucket as a job for all buckets does, twice, and checks it.
func (s *scenario) migrate(from, to site, bucket, renamed string, options ...string) {
	s.t.Helper()
	args := append([]string{
		from.url(""), to.url(""), "--all-buckets", "--set", "buckets.include=[" + bucket + "]", "--set", "buckets.rename={" + bucket + ": " + renamed + "}",
	}, options...)
	s.runBetween(from, to, exitcode.OK, append([]string{"copy"}, args...)...)
	if again := s.runBetween(from, to, exitcode.OK, append([]string{"copy"}, args...)...).Objects.Copied; again != 0 {
		s.t.Errorf("the second pass copied %d objects, want none", again)
	}
	s.runBetween(from, to, exitcode.OK, append([]string{"check"}, args...)...)
}

// histories copies a history from the peer to the server and back, if the server has such buckets.
func (s *scenario) histories(kind account.Kind) string {
	ctx, trial := s.t.Context(), newName()
	if s.server.client.CreateBucket(ctx, trial, kind) != nil {
		return "no"
	}
	id := s.put(s.server, trial, "k", "x", nil)
	lock, options := account.Lock{}, []string{"--versions", "all"}
	if kind == account.Locked {
		lock = account.Lock{Mode: "GOVERNANCE", RetainUntil: time.Now().Add(time.Hour).UTC().Truncate(time.Second)}
		options = append(options, "--set", "preserve.object_lock=true")
	}
	if id == "" || s.server.client.SetLock(ctx, trial, "k", id, lock) != nil {
		return "no"
	}

	first, there, back := newName(), newName(), newName()
	must(s.t, s.peer.client.CreateBucket(ctx, first, kind))
	must(s.t, s.peer.client.SetLock(ctx, first, "a", s.put(s.peer, first, "a", "one", nil), lock))
	s.put(s.peer, first, "a", "the second", nil)
	lock.LegalHold = kind == account.Locked
	must(s.t, s.peer.client.SetLock(ctx, first, "b/c", s.put(s.peer, first, "b/c", "deleted", nil), lock))
	must(s.t, s.peer.client.Delete(ctx, first, "b/c", ""))
	s.migrate(s.peer, s.server, first, there, options...)
	s.migrate(s.server, s.peer, there, back, options...)

	want, err := s.peer.client.ReadBucket(ctx, first)
	must(s.t, err)
	got, err := s.peer.client.ReadBucket(ctx, back)
	must(s.t, err)
	differences := account.DiffBucket(back, want, got, account.Options{Locks: true})
	if len(differences) > 0 {
		s.t.Errorf("the history differs after a round trip: %s", account.Summary(differences))
	}
	out, err := s.server.client.S3.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: aws.String(there)})
	must(s.t, err)
	if len(out.Versions) != 3 || len(out.DeleteMarkers) != 1 {
		s.t.Errorf("the server has %d versions and %d delete markers, want 3 and 1", len(out.Versions), len(out.DeleteMarkers))
	}
	return "yes"
}

// settings copies the settings that the server stores to another of its buckets, and returns their
// names. It also copies a bucket with tags from the peer, whether or not the server has those.
func (s *scenario) settings() string {
	ctx, first, second := s.t.Context(), s.server.NewBucket(s.t), newName()
	s.put(s.server, first, "k", "x", nil)
	stored := map[string]string{}
	var names []string
	for _, name := range []string{account.CORS, account.Lifecycle, account.Policy, account.Tags, account.Website} {
		if s.server.client.SetSetting(ctx, first, name, 1) != nil {
			continue
		}
		if value, err := s.server.client.ReadSetting(ctx, first, name); err == nil && value != "" {
			stored[name], names = value, append(names, name)
		}
	}
	if len(names) > 0 {
		s.migrate(s.server, s.server, first, second, "--set", "buckets.settings=["+strings.Join(names, ",")+"]")
	}
	for name, want := range stored {
		if got, err := s.server.client.ReadSetting(ctx, second, name); got != want {
			s.t.Errorf("the copy has the setting %s = %s, %v; want %s", name, got, err, want)
		}
	}

	tagged, copied := s.peer.NewBucket(s.t), newName()
	s.put(s.peer, tagged, "k", "x", nil)
	if slices.Contains(names, account.Tags) {
		must(s.t, s.peer.client.SetSetting(ctx, tagged, account.Tags, 2))
	}
	s.migrate(s.peer, s.server, tagged, copied)
	s.migrate(s.server, s.peer, copied, newName())
	s.wantObjects(s.server, copied, "", map[string][]byte{"k": []byte("x")})
	return cell(names)
}
