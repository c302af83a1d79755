package s3

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// sdkProperties says what becomes of each field and operation that the SDK has for objects.
var sdkProperties = map[string]string{
	"carried": `Body CacheControl ContentDisposition ContentEncoding ContentLanguage ContentLength ContentType Expires
		ExpiresString Key Metadata`,
	"carried on request, and otherwise reported": `ACL GrantFullControl GrantRead GrantReadACP GrantWriteACP
		ETag LastModified VersionId DeleteMarker StorageClass Tagging TagCount WebsiteRedirectLocation
		Mode RetainUntilDate Status ObjectLockLegalHoldStatus ObjectLockMode ObjectLockRetainUntilDate
		SSECustomerAlgorithm SSECustomerKey SSECustomerKeyMD5 ServerSideEncryption
		GetObjectAcl PutObjectAcl GetObjectLegalHold PutObjectLegalHold GetObjectRetention PutObjectRetention
		GetObjectTagging PutObjectTagging DeleteObjectTagging`,
	"reported": `MissingMeta ChecksumSHA1 ChecksumSHA256
		EventHold EventHoldDuration ObjectLockEventHold ObjectLockEventHoldDurationDays ObjectLockEventHoldDurationYears
		GetObjectAnnotation PutObjectAnnotation DeleteObjectAnnotation ListObjectAnnotations`,
	"part of the encryption, which the destination chooses": `BucketKeyEnabled SSEKMSEncryptionContext SSEKMSKeyId
		UpdateObjectEncryption`,
	"derived from the content": `ChecksumAlgorithm ChecksumCRC32 ChecksumCRC32C ChecksumCRC64NVME ChecksumMD5 ChecksumSHA512
		ChecksumType ChecksumXXHASH128 ChecksumXXHASH3 ChecksumXXHASH64 Checksum ContentMD5 ObjectParts ObjectSize PartsCount
		GetObjectAttributes GetObjectTorrent SelectObjectContent`,
	"derived from the bucket's settings": `ArchiveStatus Expiration ReplicationStatus Restore RestoreObject
		GetObjectLockConfiguration PutObjectLockConfiguration`,
	"no property of an object": `AcceptRanges Bucket ContentRange ExpectedBucketOwner IfMatch IfNoneMatch RequestCharged
		RequestPayer ResultMetadata WriteOffsetBytes CopyObject DeleteObject DeleteObjects GetObject HeadObject ListObjects
		ListObjectsV2 ListObjectVersions PutObject RenameObject WriteGetObjectResponse`,
}

// If this test fails after an update of the SDK, Amazon may have added a property that a copy silently drops.
func TestEveryPropertyInTheSDKIsAccountedFor(t *testing.T) {
	var known []string
	for _, names := range sdkProperties {
		known = append(known, strings.Fields(names)...)
	}
	var found []string
	for _, shape := range []any{
		s3.HeadObjectOutput{}, s3.GetObjectOutput{}, s3.GetObjectAttributesOutput{}, s3.PutObjectInput{},
		s3.CreateMultipartUploadInput{}, types.ObjectLockRetention{}, types.ObjectLockLegalHold{},
	} {
		for field := range reflect.TypeOf(shape).Fields() {
			if field.IsExported() {
				found = append(found, field.Name)
			}
		}
	}
	for method := range reflect.TypeFor[*s3.Client]().Methods() {
		if strings.Contains(method.Name, "Object") {
			found = append(found, method.Name)
		}
	}
	slices.Sort(found)
	for _, name := range slices.Compact(found) {
		if !slices.Contains(known, name) {
			t.Errorf("the SDK has %s: carry it or report it as a loss, and add it to sdkProperties", name)
		}
	}
	for _, name := range known {
		if !slices.Contains(found, name) {
			t.Errorf("sdkProperties has %s, but the SDK does not", name)
		}
	}
}

func TestEventHold(t *testing.T) {
	const until = "<RetainUntilDate>2200-01-01T00:00:00Z</RetainUntilDate>"
	for _, c := range []struct {
		status, date string
		want         bool
	}{{"ON", until, true}, {"ON", "", true}, {"OFF", until, false}, {"", until, false}} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			switch query := r.URL.Query(); {
			case query.Has("retention"):
				fmt.Fprintf(w, "<Retention><Mode>COMPLIANCE</Mode>%s<EventHold>%s</EventHold></Retention>", c.date, c.status)
			case query.Has("legal-hold"):
				fmt.Fprint(w, "<LegalHold><Status>OFF</Status></LegalHold>")
			default:
				w.Header().Set("X-Amz-Object-Lock-Event-Hold", c.status)
				sendObject(w)
			}
		})
		lock, err := s.ReadLock(t.Context(), "key", "v1")
		if err != nil || lock.EventHold != c.want {
			t.Errorf("%+v: ReadLock() = %+v, %v", c, lock, err)
		}
		o, err := s.Stat(t.Context(), "key")
		if has := o.Features&store.FeatureEventHold != 0; err != nil || has != c.want {
			t.Errorf("%+v: Stat() has the features %q, error %v", c, o.Features.Names(), err)
		}
	}
}
