package s3

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const opListen = "listen to events"

// listenTimeout is the silence after which a stream is broken. The server pings every second.
const listenTimeout = 15 * time.Second

// NoStreamError is returned by Listen if the server does not offer MinIO's stream of events.
type NoStreamError struct {
	// Server names the server's software, if that is known. It is "AmazonS3" for Amazon, which is not asked.
	Server string
	// Denied is set if the server is MinIO, and the credentials lack the permission to listen.
	Denied bool
}

// Error implements error.
func (e *NoStreamError) Error() string {
	if e.Denied {
		return "the credentials may not listen to MinIO's events"
	}
	return "the server does not offer MinIO's event stream"
}

// Listen opens MinIO's stream of the writes and deletions at a location, or on the whole server if
// the location has no bucket. The stream has one JSON document per line, and may include keys outside
// the prefix. See cmd/listen-notification-handlers.go in https://github.com/minio/minio.
func Listen(ctx context.Context, cfg store.Config) (io.ReadCloser, error) {
	s, err := openBucketOrService(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if s.aws {
		return nil, &NoStreamError{Server: "AmazonS3"}
	}
	s.client.Idle = listenTimeout
	s.client.Transport.DisableKeepAlives = true // closing the stream then releases everything
	const op = opListen
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodGet, bucket: true, query: s.listenQuery()})
	switch {
	case err != nil:
		return nil, s.wrap(ctx, op, "", err)
	case refused != nil:
		return nil, listenError(refused, s.classify(op, "", refused))
	case !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream"):
		// The content type identifies the stream even if a proxy replaces the Server header.
		resp.Body.Close()
		return nil, &NoStreamError{Server: softwareOf(resp.Header)}
	}
	return resp.Body, nil
}

func openBucketOrService(ctx context.Context, cfg store.Config) (*Store, error) {
	if cfg.Location.Bucket == "" {
		return openService(ctx, cfg)
	}
	return open(ctx, cfg)
}

// listenQuery returns the sorted query of the request. Other servers take the request for a listing,
// which max-keys keeps short.
func (s *Store) listenQuery() string {
	var query strings.Builder
	for _, name := range []string{"BucketCreated", "BucketRemoved", "ObjectCreated", "ObjectRemoved"} {
		query.WriteString("events=" + wire.EscapeQuery("s3:"+name+":*") + "&")
	}
	query.WriteString("max-keys=1&ping=1")
	// MinIO rejects a filter with a backslash or a dot segment.
	if s.prefix != "" && !strings.Contains(s.prefix, `\`) && !strings.Contains(s.prefix, "./") {
		query.WriteString("&prefix=" + wire.EscapeQuery(s.prefix))
	}
	return query.String()
}

// listenError distinguishes a server without a stream from a failure that is worth a retry.
func listenError(r *responseError, classified *store.Error) error {
	server := softwareOf(r.header)
	isMinIO := server == store.SoftwareMinIO
	switch {
	case isMinIO && r.code == "AccessDenied":
		return &NoStreamError{Server: server, Denied: true}
	case r.status != http.StatusNotImplemented && (isMinIO || classified.Class.MayPass()):
		return classified
	}
	return &NoStreamError{Server: server}
}
