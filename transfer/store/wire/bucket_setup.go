package wire

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// BucketFound converts the result of a request for a bucket to that of
// store.BucketCreator.BucketExists.
func BucketFound(err error) (bool, error) {
	if store.StatusOf(err) == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// GetConfig returns a configuration document that every bucket has.
func (c *Caller) GetConfig(ctx context.Context, name store.BucketConfig) ([]byte, error) {
	op := "get " + string(name)
	resp, err := c.Do(ctx, Request{Op: op, Method: http.MethodGet, Bucket: true, Query: string(name)})
	if err != nil {
		return nil, err
	}
	document, err := ReadDocument(resp)
	return document, Wrap(ctx, op, "", err)
}

// PutConfig replaces a bucket's XML configuration document.
func (c *Caller) PutConfig(ctx context.Context, name store.BucketConfig, document []byte) error {
	_, err := c.Discard(ctx, Request{
		Op: "set " + string(name), Method: http.MethodPut, Bucket: true, Query: string(name),
		Header: http.Header{"Content-Type": {"application/xml"}}, Document: document,
	})
	return err
}
