package gatecheck

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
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
	// recentAge is the age up to which an abandoned upload counts toward client.GateFindings.Abandoned.
	recentAge = 5 * time.Minute
	// minioListsUploads is a date from which MinIO's releases list uploads without being given their keys.
	minioListsUploads = "2025-01-20"
	// serverInfoTimeout limits the request for MinIO's nodes, which waits for those that are down.
	serverInfoTimeout = 10 * time.Second
)

// uploadSearch selects the uploads in progress.
type uploadSearch struct {
	// maxAge, unless it is 0, excludes the uploads that began earlier. That saves a request for each.
	maxAge  time.Duration
	maxIdle time.Duration // the time without a new part after which an upload is abandoned
}

func searchOf(q client.GateQuery) uploadSearch {
	s := uploadSearch{maxAge: time.Duration(q.MaxAgeSeconds * float64(time.Second)), maxIdle: abandonedAfter}
	if q.MaxIdleSeconds > 0 {
		s.maxIdle = time.Duration(q.MaxIdleSeconds * float64(time.Second))
	}
	return s
}

// findUploads finds the oldest upload in progress in the source buckets.
func findUploads(ctx context.Context, env *job.Env, buckets []job.Sides, search uploadSearch) (*client.GateFindings, error) {
	var found client.GateFindings
	var mu sync.Mutex
	var requests errgroup.Group
	requests.SetLimit(concurrency)
	for _, s := range buckets {
		requests.Go(func() error {
			var oldest *s3.OpenUpload
			var abandoned int
			err := withS3(ctx, env, s.Source, func(bucket *s3.Store) error {
				return env.Retry(ctx, func() (err error) {
					oldest, abandoned, err = search.oldestActive(ctx, bucket)
					return err
				})
			})
			mu.Lock()
			defer mu.Unlock()
			found.Abandoned += abandoned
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

// uploadSource is the part of an s3.Store that a search uses.
type uploadSource interface {
	OpenUploads(context.Context) ([]s3.OpenUpload, error)
	UploadIdle(context.Context, s3.OpenUpload) (time.Duration, error)
}

// oldestActive returns a bucket's oldest upload in progress, or nil. It also counts the older ones that
// were abandoned recently.
func (s uploadSearch) oldestActive(ctx context.Context, bucket uploadSource) (oldest *s3.OpenUpload, abandoned int, _ error) {
	uploads, err := bucket.OpenUploads(ctx)
	if err != nil {
		return nil, 0, err
	}
	slices.SortFunc(uploads, func(a, b s3.OpenUpload) int { return cmp.Compare(b.Age, a.Age) })
	for _, u := range uploads {
		if s.maxAge > 0 && u.Age > s.maxAge {
			continue
		}
		idle, err := bucket.UploadIdle(ctx, u)
		switch class := store.ClassOf(err); {
		case class == store.NotFound:
			continue
		case class == store.Permanent, store.IsDenied(err): // The parts may need a customer's key.
			if u.Age < abandonedAfter { // Its age says nothing about its pauses.
				return &u, abandoned, nil
			}
			continue
		case err != nil:
			return nil, 0, err
		case idle < s.maxIdle:
			return &u, abandoned, nil
		case u.Age < recentAge:
			abandoned++
		}
	}
	return nil, abandoned, nil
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
