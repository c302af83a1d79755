package oss

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// SetAccess implements store.ACLWriter with PutObjectACL.
func (s *Store) SetAccess(ctx context.Context, key string, access store.Access) error {
	header := http.Header{"X-Oss-Object-Acl": {string(access)}}
	_, err := s.Calls.Discard(ctx, wire.Request{Op: "set ACL", Method: http.MethodPut, Key: key, Query: "acl", Header: header})
	return err
}
