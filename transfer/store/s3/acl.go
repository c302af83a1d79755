package s3

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// LacksObjectACLs is the method behind store.LacksObjectACLs. MinIO responds with the same ACL for every
// object (cmd/acl-handlers.go in https://github.com/minio/minio), but a gateway in front of it may not.
func (s *Store) LacksObjectACLs() bool {
	return strings.HasPrefix(s.serverFacts().header, store.SoftwareMinIO) || s.reads.support.current[getACL].isMissing()
}

// SetAccess implements store.ACLWriter (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectAcl.html).
func (s *Store) SetAccess(ctx context.Context, key string, access store.Access) error {
	const op = "set ACL"
	// A server that ignores the query, as "rclone serve s3" does, would replace the object with an empty one.
	var now store.Metadata
	if _, err := s.Detail(ctx, key, store.Details{Access: true}, &now); err != nil {
		return err
	}
	if now.Access == store.AccessUnknown {
		return wire.Permanent(op, key, errors.ErrUnsupported)
	}
	header := http.Header{detailHeaders().Access: {string(access)}}
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodPut, key: key, query: "acl=", header: header})
	switch {
	case refused != nil && (refused.isUnsupported() || refused.code == "AccessControlListNotSupported"):
		return wire.Permanent(op, key, errors.ErrUnsupported)
	case refused != nil:
		return s.classify(op, key, refused)
	case err != nil:
		return s.wrap(ctx, op, key, err)
	}
	wire.DrainAndClose(resp.Body)
	return nil
}
