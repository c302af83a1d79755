package s3

import (
	"context"
	"crypto/rand"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The headers with which MinIO's replication keeps the time of a version and the ID of a delete
// marker (cmd/object-api-options.go in https://github.com/minio/minio). The ID is the query
// parameter versionId.
const (
	headerSourceTime   = "X-Minio-Source-Mtime"
	headerSourceMarker = "X-Minio-Source-Deletemarker"
	// Without this header, MinIO ignores a marker for a key that has no entries.
	headerReplication = "X-Minio-Source-Replication-Request"
)

// The states of an endpoint's support for a store.VersionStamp.
const (
	stampsUnknown uint32 = iota
	stampsHonored
	stampsIgnored
)

// stampProbeKey is the key of the upload that CanStamp tries to start.
const stampProbeKey = ".brigade-version-probe"

// MayStamp reports whether the server responds like MinIO, so that CanStamp is worth its request. It
// sends none itself.
func (s *Store) MayStamp() bool { return s.isMinIO() || s.serverFacts().resemblesMinIO }

// CanStamp implements store.VersionStamper. It starts a multipart upload with an invalid time. A
// server that honors stamps rejects the request and names the header. Any other server starts the
// upload, which is aborted and never becomes a version.
func (s *Store) CanStamp(ctx context.Context) (bool, error) {
	if s.aws {
		return false, nil
	}
	if state := s.reads.stamps.Load(); state != stampsUnknown {
		return state == stampsHonored, nil
	}
	r := request{
		op: "create upload", method: http.MethodPost, key: stampProbeKey, query: "uploads=",
		header: http.Header{headerSourceTime: {"probe"}},
	}
	resp, refused, err := s.exchange(ctx, r)
	state := stampsIgnored
	switch {
	case err != nil:
		return false, s.wrap(ctx, r.op, r.key, err)
	case refused == nil:
		if err := s.abortProbe(ctx, resp); err != nil {
			return false, err
		}
	case refused.status == http.StatusBadRequest && refused.mentions(strings.ToLower(headerSourceTime)):
		state = stampsHonored
	default:
		if err := s.classify(r.op, r.key, refused); err.Class != store.Permanent {
			return false, err
		}
	}
	s.reads.stamps.Store(state)
	return state == stampsHonored, nil
}

// abortProbe aborts the upload that resp reports. A missing permission to do so is not an error,
// because the upload is empty.
func (s *Store) abortProbe(ctx context.Context, resp *http.Response) error {
	var upload wire.XMLUploadID
	data, err := wire.ReadDocument(resp)
	if err == nil {
		err = xml.Unmarshal(data, &upload)
	}
	if err != nil {
		return s.wrap(ctx, "create upload", stampProbeKey, err)
	}
	if err := s.AbortUpload(ctx, stampProbeKey, upload.ID); !store.IsDenied(err) {
		return err
	}
	return nil
}

var uuidPattern = lazyre.New(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// ValidVersionID implements store.VersionStamper. MinIO accepts UUIDs and the null version. It
// stores the null version as the zero UUID.
func (s *Store) ValidVersionID(id string) bool {
	return id == store.NullVersion || uuidPattern.MatchString(id) && strings.Trim(id, "0-") != ""
}

// NewVersionID implements store.VersionStamper.
func (s *Store) NewVersionID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// checkStamp returns an error unless the server would honor stamp.
func (s *Store) checkStamp(ctx context.Context, stamp store.VersionStamp) error {
	if stamp.ID != "" && !s.ValidVersionID(stamp.ID) {
		return wire.Permanent("put", "", fmt.Errorf("%w: %q is not a UUID", wire.ErrNoStamps, wire.Truncate(stamp.ID, 200)))
	}
	ok, err := s.CanStamp(ctx)
	if err == nil && !ok {
		return wire.Permanent("put", "", wire.ErrNoStamps)
	}
	return err
}

// stampOf returns the stamp of a write.
func (s *Store) stampOf(ctx context.Context, opts *store.PutOptions) store.VersionStamp {
	if !opts.UploadTime.IsZero() {
		return store.VersionStamp{Time: opts.UploadTime}
	}
	return s.client.StampOf(ctx)
}

// stampRequest adds the time of a stamp to h, and returns the query with its ID, or "".
func stampRequest(h http.Header, stamp store.VersionStamp) (query string) {
	if !stamp.Time.IsZero() {
		h[headerSourceTime] = []string{stamp.Time.UTC().Format(time.RFC3339Nano)}
	}
	if stamp.ID == "" {
		return ""
	}
	return wire.WithVersionID("", stamp.ID)
}

// withQuery returns an option that adds encoded parameters to an SDK request before it is signed.
func withQuery(query string) func(*s3.Options) {
	if query == "" {
		return func(*s3.Options) {}
	}
	return beforeSigning("brigadeQuery", func(req *smithyhttp.Request) { req.URL.RawQuery += "&" + query })
}
