package gs

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// listBuckets implements store.BucketLister
// (https://cloud.google.com/storage/docs/json_api/v1/buckets/list). It lists the buckets of one
// project: the one in user_project, in the JSON key, or in GOOGLE_CLOUD_PROJECT.
func listBuckets(ctx context.Context, cfg store.Config) ([]store.Bucket, error) {
	cfg.Location.Bucket = "bucket" // any valid name
	s, err := open(cfg)
	if err != nil {
		return nil, err
	}
	defer s.Client.Transport.CloseIdleConnections()
	if s.owner == "" {
		return nil, wire.NoBucketList("without a project", "set user_project or GOOGLE_CLOUD_PROJECT, or name a bucket")
	}
	return wire.ListBuckets(func(token string) (page []store.Bucket, next string, err error) {
		query := "project=" + wire.EscapeQuery(s.owner)
		if token != "" {
			query += "&pageToken=" + wire.EscapeQuery(token)
		}
		var doc struct {
			Items         []struct{ Name, Location, TimeCreated string }
			NextPageToken string
		}
		_, err = s.readJSON(ctx, wire.Request{Op: wire.OpListBuckets, Method: http.MethodGet, Path: "/storage/v1/b", Query: query}, &doc)
		for _, b := range doc.Items {
			page = append(page, wire.NewBucket(b.Name, strings.ToLower(b.Location), b.TimeCreated))
		}
		return page, doc.NextPageToken, err
	})
}

// ownerProject returns the project in which buckets are listed and created, or "" if it is unknown.
func ownerProject(cfg store.Config, opts options) string {
	var key struct {
		Project string `json:"project_id"`
	}
	_ = json.Unmarshal([]byte(cfg.Credentials.SecretKey), &key) // other kinds of credentials name no project
	return cmp.Or(opts.project, key.Project, os.Getenv("GOOGLE_CLOUD_PROJECT"))
}
