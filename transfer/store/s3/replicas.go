package s3

import (
	"bytes"
	"cmp"
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// MinIO sends no event for a write or deletion that arrives by replication (sendEvent in
// https://github.com/minio/minio/blob/RELEASE.2025-01-20T14-49-07Z/cmd/event-notification.go). The
// target of bucket replication has no setting that shows it. It must have versioning, and its
// replicas have the header X-Amz-Replication-Status: REPLICA, which a listing with metadata
// includes. Site replication goes in all directions, and gives each bucket rules whose IDs begin
// with "site-repl-" (cmd/site-replication.go).

// ReplicaQuery selects the requests of SearchReplicas.
type ReplicaQuery struct {
	Settings bool   // read the bucket's versioning and replication rules first
	Versions bool   // list all versions, because a replica may be behind a newer one or a delete marker
	After    string // the listing begins after this key
	Pages    int    // the maximum number of pages
	// Ignores reports whether a key does not matter. It may be nil.
	Ignores func(key string) bool
}

// ReplicaFindings is the result of SearchReplicas. Keys are relative to the location's prefix.
type ReplicaFindings struct {
	Impossible bool // the bucket has no versioning, or the server is not MinIO
	Site       bool // the bucket takes part in site replication

	Replica string // the key of the first replica; "" if there was none
	Next    string // the ReplicaQuery.After that continues the listing; "" if it has ended
}

// SearchReplicas searches a bucket for signs that it receives MinIO's replicas. It ignores settings
// that the credentials may not read. After an error, the findings cover the requests that have
// succeeded.
func SearchReplicas(ctx context.Context, cfg store.Config, q ReplicaQuery) (ReplicaFindings, error) {
	found := ReplicaFindings{Next: q.After}
	s, err := open(ctx, cfg)
	if err != nil {
		return found, err
	}
	defer s.client.CloseIdleConnections()
	if q.Settings {
		if found.Impossible = !s.mayReceiveReplicas(ctx); found.Impossible {
			return found, nil
		}
		rules, _ := s.ReadConfig(ctx, store.ConfigReplication) // The listing shows any replica too.
		if found.Site = bytes.Contains(rules, []byte("<ID>site-repl-")); found.Site {
			return found, nil
		}
	}
	searchPage := s.searchObjects
	if q.Versions {
		searchPage = s.searchVersions
	}
	for range q.Pages {
		if err := searchPage(ctx, q.Ignores, &found); err != nil || found.Next == "" {
			return found, err
		}
	}
	return found, nil
}

// mayReceiveReplicas reports whether neither the server's software nor the bucket's versioning
// rules that out.
func (s *Store) mayReceiveReplicas(ctx context.Context) bool {
	if s.isPublicCloud() {
		return false
	}
	versioning, err := s.ReadConfig(ctx, store.ConfigVersioning)
	if software := s.Software(); software != "" && software != store.SoftwareMinIO {
		return false
	}
	return err != nil || bytes.Contains(versioning, []byte("<Status>"))
}

// searchObjects adds the page of objects after found.Next to found. It sends no continuation token;
// see adaptToMinIO.
func (s *Store) searchObjects(ctx context.Context, ignores func(string) bool, found *ReplicaFindings) error {
	after := ""
	if found.Next != "" {
		after = s.prefix + found.Next
	}
	page, err := s.listAfter(ctx, s.prefix, after, pageSize, store.FeatureTags)
	if err != nil {
		return s.wrap(ctx, "list", "", err)
	}
	for i := range page.Entries {
		found.Next = s.relativeKey(&page.Entries[i], page.Encoding)
		found.add(found.Next, &page.Entries[i], ignores)
	}
	if page.Truncated != "true" {
		found.Next = ""
	}
	return nil
}

// searchVersions is like searchObjects for a page of versions. The page may end within the history
// of its last key, so the next one repeats that key, unless it has filled the whole page.
func (s *Store) searchVersions(ctx context.Context, ignores func(string) bool, found *ReplicaFindings) error {
	page, err := s.versionsAfter(ctx, store.VersionQuery{KeyMarker: found.Next, Show: store.FeatureTags})
	if err != nil {
		return err
	}
	var last, beforeLast string
	for i := range page.Entries {
		e := &page.Entries[i].Entry
		if key := s.relativeKey(e, page.Encoding); key != last {
			last, beforeLast = key, last
		}
		found.add(last, e, ignores)
	}
	found.Next = cmp.Or(beforeLast, last)
	if page.Truncated != "true" {
		found.Next = ""
	}
	return nil
}

// relativeKey returns the key of a listing's entry without the store's prefix.
func (s *Store) relativeKey(e *wire.Entry, encoding string) string {
	key := e.Key
	if encoding == "url" {
		key = wire.Unescaped(key)
	}
	return strings.TrimPrefix(key, s.prefix)
}

func (f *ReplicaFindings) add(key string, e *wire.Entry, ignores func(string) bool) {
	if !e.IsReplica || f.Replica != "" {
		return
	}
	if ignores == nil || !ignores(key) {
		f.Replica = key
	}
}
