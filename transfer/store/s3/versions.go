package s3

import (
	"context"
	"fmt"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var (
	_ store.VersionDestination = (*Store)(nil)
	_ store.VersionStamper     = (*Store)(nil)
	_ store.VersionLocker      = (*Store)(nil)
)

var markerHeaders = wire.MarkerHeaders{IsMarker: "X-Amz-Delete-Marker", VersionID: featureHeaders.VersionID}

// VersionState implements store.VersionSource.
func (s *Store) VersionState(ctx context.Context) (store.VersionState, error) {
	const op = wire.OpGetVersioning
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodGet, bucket: true, query: "versioning="})
	switch {
	// versitygw sends the second code if it runs without --versioning-dir.
	case refused != nil && (refused.isUnsupported() || refused.code == "VersioningNotConfigured"):
		return store.VersionState{}, nil
	case refused != nil:
		return store.VersionState{}, s.classify(op, "", refused)
	case err != nil:
		return store.VersionState{}, s.wrap(ctx, op, "", err)
	}
	state, err := wire.ReadVersionState(resp)
	return state, s.wrap(ctx, op, "", err)
}

// ListVersions implements store.VersionSource. If the server does not declare how it encodes keys,
// the first page that can be read both ways costs one or two more requests.
func (s *Store) ListVersions(ctx context.Context, q store.VersionQuery) (store.VersionPage, error) {
	doc, err := s.versionsAfter(ctx, q)
	if err == nil && doc.Encoding == "" {
		err = s.detectVersionEncoding(ctx, doc)
	}
	if err != nil {
		return store.VersionPage{}, err
	}
	s.describeVersions(ctx, doc, q.Show)
	return doc.Page(s.prefix, s.listed)
}

func (s *Store) fetchVersions(ctx context.Context, prefix string, q store.VersionQuery) (*wire.VersionsXML, error) {
	const op = wire.OpListVersions
	r := request{op: op, method: http.MethodGet, bucket: true, query: wire.VersionsQuery(prefix, q) + "="}
	resp, err := s.listWithMetadata(ctx, r, q.Show)
	if err != nil {
		return nil, err
	}
	doc, err := wire.ReadVersions(resp)
	return doc, s.wrap(ctx, op, "", err)
}

// detectVersionEncoding is detectKeyEncoding for a version listing, which a server may encode
// differently, and whose keys may be missing from the ordinary listing.
func (s *Store) detectVersionEncoding(ctx context.Context, doc *wire.VersionsXML) error {
	state := &s.reads.versionEncoding
	if state.Load() == keysUnknown {
		page := &wire.Page{Entries: make([]wire.Entry, len(doc.Entries))}
		for i := range doc.Entries {
			page.Entries[i] = doc.Entries[i].Entry
		}
		found, err := s.probeKeyEncoding(ctx, page, s.listsVersionFirst)
		if err != nil {
			return err
		}
		state.CompareAndSwap(keysUnknown, found)
	}
	if state.Load() == keysEncoded {
		doc.Encoding = "url"
	}
	return nil
}

// listsVersionFirst is listsFirst for a version listing.
func (s *Store) listsVersionFirst(ctx context.Context, prefix, text string) (bool, error) {
	if len(prefix) < len(s.prefix) || prefix[:len(s.prefix)] != s.prefix {
		return false, nil
	}
	doc, err := s.fetchVersions(ctx, prefix, store.VersionQuery{Max: 1})
	if err != nil {
		return false, err
	}
	return len(doc.Entries) > 0 && doc.Entries[0].Key == text, nil
}

// SingleIf implements store.SingleVersionSource.
func (s *Store) SingleIf(stat func(key string) error) (key string, ok bool, err error) {
	return wire.Single(s.path, &s.prefix, stat)
}

func (s *Store) views() wire.VersionViews {
	return wire.VersionViews{Store: s, Client: s.client, Header: featureHeaders.VersionID, CheckStamp: s.checkStamp}
}

// AtVersion implements store.VersionSource.
func (s *Store) AtVersion(key, id string) store.Source { return s.views().At(key, id) }

// RemoveVersion implements store.VersionRemover.
func (s *Store) RemoveVersion(ctx context.Context, key, id string) error {
	return s.views().Remove(ctx, key, id)
}

// NewVersion implements store.VersionDestination.
func (s *Store) NewVersion(key string, stamp store.VersionStamp) store.VersionWriter {
	return s.views().New(key, stamp)
}

// PutMarker implements store.VersionDestination.
func (s *Store) PutMarker(ctx context.Context, key string, stamp store.VersionStamp) (string, error) {
	r := request{op: "delete", method: http.MethodDelete, key: key, header: make(http.Header, 8)}
	if stamp != (store.VersionStamp{}) {
		// Any other server would take the request as the deletion of that version.
		if err := s.checkStamp(ctx, stamp); err != nil {
			return "", err
		}
		r.query = stampRequest(r.header, stamp)
	}
	if stamp.ID != "" {
		r.header[headerSourceMarker] = []string{"true"}
	}
	if stamp.First {
		r.header[headerReplication] = []string{"true"}
	}
	resp, err := s.do(ctx, r)
	if err != nil {
		return "", wire.IgnoreNotFound(err)
	}
	wire.DrainAndClose(resp.Body)
	id := markerHeaders.ID(resp.Header)
	if id != "" && stamp.ID != "" && id != stamp.ID {
		err := fmt.Errorf("requested the marker ID %q, but the server assigned %q", stamp.ID, wire.Truncate(id, 200))
		return id, wire.Permanent(r.op, key, err)
	}
	return id, nil
}
