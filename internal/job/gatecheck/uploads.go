package gatecheck

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

const (
	// abandonedAfter is how long an upload may go without a new part before a switch stops waiting for it.
	abandonedAfter = time.Minute
	// minioListsUploads is a date from which MinIO's releases list uploads without being given their keys.
	minioListsUploads = "2025-01-20"
	// serverInfoTimeout limits the request for MinIO's nodes, which waits for those that are down.
	serverInfoTimeout = 10 * time.Second
)

// findUploads finds the oldest upload in progress in the source buckets. If maxAge is not 0, it ignores
// the uploads that began earlier, which saves a request for each abandoned one.
func findUploads(ctx context.Context, env *job.Env, buckets []job.Sides, maxAge time.Duration) (*client.GateFindings, error) {
	var found client.GateFindings
	var mu sync.Mutex
	var requests errgroup.Group
	requests.SetLimit(concurrency)
	for _, s := range buckets {
		requests.Go(func() error {
			var oldest *s3.OpenUpload
			err := withS3(ctx, env, s.Source, func(bucket *s3.Store) error {
				return env.Retry(ctx, func() (err error) {
					oldest, err = oldestActiveUpload(ctx, bucket, maxAge)
					return err
				})
			})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case store.IsDenied(err), errors.Is(err, errors.ErrUnsupported):
				found.Unlisted = "the job cannot list the uploads in bucket " + s.Source.At.Bucket
				return nil
			case oldest != nil && oldest.Age.Seconds() >= found.UploadAgeSeconds:
				found.Upload, found.UploadAgeSeconds = s.Source.At.Bucket+"/"+oldest.Key, oldest.Age.Seconds()
			}
			return err
		})
	}
	return &found, requests.Wait()
}

func oldestActiveUpload(ctx context.Context, bucket *s3.Store, maxAge time.Duration) (oldest *s3.OpenUpload, _ error) {
	uploads, err := bucket.OpenUploads(ctx)
	if err != nil {
		return nil, err
	}
	for _, u := range uploads {
		tooOld, younger := maxAge > 0 && u.Age > maxAge, oldest != nil && u.Age <= oldest.Age
		if tooOld || younger {
			continue
		}
		idle, err := bucket.UploadIdle(ctx, u)
		switch class := store.ClassOf(err); {
		case class == store.NotFound:
			continue
		case class == store.Permanent, store.IsDenied(err): // The parts may need a customer's key.
			idle = u.Age
		case err != nil:
			return nil, err
		}
		if idle < abandonedAfter {
			oldest = &u
		}
	}
	return oldest, nil
}

// whyUploadsAreUnlisted says why a server may omit uploads from its listing, or returns "". MinIO lists
// them from the memory of the node that is asked (mpCache in cmd/erasure-server-pool.go).
func whyUploadsAreUnlisted(ctx context.Context, env *job.Env, source *job.Side) string {
	ctx, cancel := context.WithTimeout(ctx, serverInfoTimeout)
	defer cancel()
	callAdmin, done := env.OpenAdmin(ctx, source)
	defer done()
	body, err := callAdmin(ctx, store.AdminRequest{Path: "info", Action: "admin:ServerInfo"})
	var info struct{ Servers []struct{ Version string } }
	switch {
	case errors.Is(err, errors.ErrUnsupported):
	case err != nil || json.Unmarshal(body, &info) != nil || len(info.Servers) == 0:
		return "without admin:ServerInfo, it is unknown whether the source lists all multipart uploads"
	case len(info.Servers) > 1:
		return "each node of the source lists only the multipart uploads that began there"
	case info.Servers[0].Version < minioListsUploads:
		return "this release of MinIO may not list multipart uploads"
	}
	return ""
}
