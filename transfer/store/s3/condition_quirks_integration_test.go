//go:build integration

package s3

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// conditionalWrites returns each kind of write that takes a condition. The key "source" must exist.
func conditionalWrites(t *testing.T, s *Store, source store.Object) map[string]func(string, store.Condition) error {
	t.Helper()
	ctx := t.Context()
	return map[string]func(string, store.Condition) error{
		"put": func(key string, c store.Condition) error {
			_, err := s.Put(ctx, key, content("new"), store.PutOptions{Condition: c})
			return err
		},
		"stream": func(key string, c store.Condition) (err error) {
			for range 2 { // as the engine does after it has found the key absent
				_, err = s.Put(ctx, key, store.Body{Reader: strings.NewReader("new"), Size: 3}, store.PutOptions{Condition: c})
				if store.ClassOf(err) != store.Precondition {
					break
				}
			}
			return err
		},
		"copy": func(key string, c store.Condition) error {
			_, err := s.Copy(ctx, s, source, key, store.PutOptions{Condition: c})
			return err
		},
		"multipart": func(key string, c store.Condition) error {
			id, err := s.CreateUpload(ctx, key, store.PutOptions{})
			if err != nil {
				return err
			}
			part, err := s.UploadPart(ctx, key, id, 1, content("new"))
			if err == nil {
				_, err = s.CompleteUpload(ctx, key, id, []store.Part{part}, store.PutOptions{Condition: c})
			}
			return err
		},
	}
}

func TestConditionalWritesToDeletedKeys(t *testing.T) {
	server, ctx := servers.StartVersityGW(t), t.Context()
	s := openAt(t, server, server.NewBucket(t), "p/", store.RoleDestination)
	_, err := s.api.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
		Bucket: &s.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	if err != nil {
		t.Fatal(err)
	}
	source, err := s.Put(ctx, "source", content("new"), store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	absent := store.Condition{Absent: true}
	for key, write := range conditionalWrites(t, s, source) {
		old, err := s.Put(ctx, key, content("deleted"), store.PutOptions{})
		if err == nil {
			err = s.Delete(ctx, key)
		}
		if err != nil {
			t.Fatal(err)
		}
		if next, ok := s.nextAbsentForm(ctx, "put", key, sentCondition{Condition: absent}, true); !ok || next.ETag != old.ETag {
			t.Errorf("%s: nextAbsentForm() = %+v, %v, want the ETag %s of the deleted version", key, next, ok, old.ETag)
		}
		if err := write(key, absent); err != nil {
			t.Errorf("%s over a delete marker: %v", key, err)
		}
		if key == "copy" {
			continue // versitygw ignores conditions on the destination of a copy
		}
		if err := write(key, absent); store.ClassOf(err) != store.Precondition {
			t.Errorf("%s over an object: error %v, want class precondition", key, err)
		}
		if err := write(key+"-missing", store.Condition{ETag: old.ETag}); store.ClassOf(err) != store.Precondition {
			t.Errorf("%s with If-Match for a missing key: error %v, want class precondition", key, err)
		}
	}
}
