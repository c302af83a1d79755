package job

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Documents as the vendors' pages show them.
const (
	// https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketAcl.html
	publicS3 = `<AccessControlPolicy><AccessControlList><Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>` +
		`</Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>`
	// https://www.alibabacloud.com/help/en/oss/developer-reference/getbucketacl
	publicOSS  = `<AccessControlPolicy><AccessControlList><Grant>public-read</Grant></AccessControlList></AccessControlPolicy>`
	privateOSS = `<AccessControlPolicy><AccessControlList><Grant>private</Grant></AccessControlList></AccessControlPolicy>`
	// https://developers.cloudflare.com/r2/buckets/object-lifecycles/
	defaultOfR2 = `<LifecycleConfiguration><Rule><ID>Default Multipart Abort Rule</ID><Status>Enabled</Status><Filter/>` +
		`<AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>`
	expiry = `<LifecycleConfiguration><Rule><Status>Enabled</Status><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>`
	// https://docs.aws.amazon.com/AmazonS3/latest/API/API_BlockedEncryptionTypes.html
	encryption = `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>` +
		`</ApplyServerSideEncryptionByDefault><BucketKeyEnabled>false</BucketKeyEnabled><BlockedEncryptionTypes>` +
		`<EncryptionType>%s</EncryptionType></BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>`
	denied = "denied"
)

type documents = map[string]string

// vendor is a server with one empty bucket, which has documents by subresource once it exists.
type vendor struct {
	mu        sync.Mutex
	missing   bool
	documents documents
}

func (v *vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mu.Lock()
	defer v.mu.Unlock()
	fail := func(status int, code string) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
	name := strings.TrimSuffix(r.URL.RawQuery, "=")
	body, _ := io.ReadAll(r.Body)
	switch {
	case r.URL.Path == "/":
		fail(http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodPut && name == "":
		v.missing = false
	case v.missing:
		fail(http.StatusNotFound, "NoSuchBucket")
	case r.Method == http.MethodPut:
		v.documents[name] = string(body)
	case v.documents[name] == denied:
		fail(http.StatusForbidden, "AccessDenied")
	case v.documents[name] != "":
		fmt.Fprint(w, v.documents[name])
	case name == "versioning":
		fmt.Fprint(w, "<VersioningConfiguration/>")
	case name == "" || strings.Contains(name, "="):
		fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
	default:
		fail(http.StatusNotFound, "NoSuchConfiguration")
	}
}

// migrate does the work on the buckets before and after a last pass, and returns the list as CODE:CAUSE.
func migrate(t *testing.T, scheme string, from, to *vendor) (list []string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	side := func(role store.Role, scheme string, v *vendor) (*Side, *fsm.Side) {
		url := scheme + "://data/?region=cn-hangzhou&endpoint=" + fakehttp.Start(t, v)
		at, err := store.Parse(url)
		must(err)
		return &Side{Role: role, At: at, Credentials: store.Credentials{AccessKey: "key", SecretKey: "secret"}}, &fsm.Side{URL: url}
	}
	source, storedSource := side(store.RoleSource, scheme, from)
	destination, storedDestination := side(store.RoleDestination, "s3", to)
	sides, env := Sides{Source: source, Destination: destination}, &Env{Stores: Providers()}
	spec := fsm.Spec{Type: fsm.TypeCopy, Source: *storedSource, Destination: storedDestination}
	spec.Buckets = fsm.BucketsSpec{Create: true, Settings: []string{"versioning", "encryption", "cors", "lifecycle"}}
	j := &fsm.Job{Type: fsm.TypeCopy}
	commit := func(_ context.Context, b fsm.Bucket) (uint64, error) {
		j.Bucket = &b
		return 0, nil
	}
	must(env.SetUpBucket(t.Context(), j, sides, spec, commit))
	open, err := env.OpenSides(t.Context(), sides, "00", 1)
	must(err)
	j.Survey = open.Survey(t.Context(), spec, nil)
	must(open.Close())
	j.Bucket.Stage, j.Bucket.Final = fsm.StageClosing, true
	must(env.SetUpBucket(t.Context(), j, sides, spec, commit))
	j.Spec, err = json.Marshal(spec)
	must(err)
	for _, e := range leftbehind.Of(j, nil) {
		list = append(list, strings.TrimPrefix(e.Code, "bucket.")+":"+e.Cause)
	}
	return list
}

func TestVendorsBuckets(t *testing.T) {
	native := []string{"cors:unknown", "encryption:unknown", "lifecycle:unknown", "notifications:unknown", "replication:unknown"}
	allows, blocks := fmt.Sprintf(encryption, "NONE"), fmt.Sprintf(encryption, "SSE-C")
	for name, c := range map[string]struct {
		scheme           string
		source, defaults documents
		want             []string
	}{
		"nothing":            {"s3", documents{}, documents{}, nil},
		"public":             {"s3", documents{"acl": publicS3}, documents{}, []string{"public_acl:manual"}},
		"both public":        {"s3", documents{"acl": publicS3}, documents{"acl": publicS3}, nil},
		"destination public": {"s3", documents{}, documents{"acl": publicS3}, []string{"public_acl:only_destination"}},
		"hidden ACL":         {"s3", documents{"acl": denied}, documents{}, []string{"public_acl:unknown"}},
		"native":             {"oss", documents{"acl": privateOSS}, documents{}, native},
		"native and public":  {"oss", documents{"acl": publicOSS}, documents{}, slices.Insert(slices.Clone(native), 4, "public_acl:manual")},
		"to R2":              {"s3", documents{"lifecycle": expiry}, documents{"lifecycle": defaultOfR2}, nil},
		"from R2":            {"s3", documents{"lifecycle": defaultOfR2}, documents{"lifecycle": denied}, nil},
		"own rule": {
			"s3", documents{"lifecycle": expiry}, documents{"lifecycle": strings.Replace(defaultOfR2, ">7<", ">1<", 1)},
			[]string{"lifecycle:differs"},
		},
		"hidden destination": {"s3", documents{"lifecycle": expiry}, documents{"lifecycle": denied}, []string{"lifecycle:failed"}},
		"Amazon blocks":      {"s3", documents{"encryption": allows}, documents{"encryption": blocks}, []string{"customer_keys:unknown"}},
		"both block":         {"s3", documents{"encryption": blocks}, documents{"encryption": blocks}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			to := &vendor{missing: true, documents: c.defaults}
			if got := migrate(t, c.scheme, &vendor{documents: c.source}, to); !slices.Equal(got, c.want) {
				t.Errorf("the list is %q, want %q", got, c.want)
			}
			if got := to.documents["lifecycle"]; name == "to R2" && !strings.Contains(got, "<Days>30") {
				t.Errorf("the destination has the rules %s, want the source's", got)
			}
		})
	}
}

func TestNativeStoresRecognizePublicBuckets(t *testing.T) {
	for _, c := range []struct{ url, request, public, private string }{
		// https://www.tencentcloud.com/document/product/436/7733
		{"cos://data-1250000000/?region=ap-guangzhou", "acl", strings.Replace(publicS3, "acs.amazonaws", "cam.qcloud", 1), privateOSS},
		// GetBucketAclResult in services/bos/api/model.go of https://github.com/baidubce/bce-sdk-go
		{"bos://data/?region=bj", "acl", `{"accessControlList":[{"grantee":[{"id":"*"}],"permission":["READ"]}]}`, `{"accessControlList":[]}`},
		// BucketInfo in storage/uc.go of https://github.com/qiniu/go-sdk
		{"kodo://data/?region=z0", "/v2/bucketInfo", `{"private":0}`, `{"private":1}`},
		// https://cloud.google.com/storage/docs/json_api/v1/buckets/getIamPolicy
		{"gs://data/?anonymous=true", "/b/data/iam", `{"bindings":[{"members":["allUsers"]}]}`, `{"bindings":[{"members":["user:a"]}]}`},
		// https://learn.microsoft.com/rest/api/storageservices/get-container-properties
		{"azblob://data/?account=key", "restype=container", "blob", ""},
	} {
		for response, want := range map[string]bool{c.public: true, c.private: false} {
			endpoint := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !strings.Contains(r.RequestURI, c.request) {
					t.Errorf("%s sent %s, want a request with %s", c.url, r.RequestURI, c.request)
				}
				w.Header().Set("X-Reqid", "1")
				if response == "blob" {
					w.Header().Set("X-Ms-Blob-Public-Access", response)
				}
				fmt.Fprint(w, response)
			}))
			at, err := store.Parse(c.url + "&endpoint=" + endpoint)
			if err != nil {
				t.Fatal(err)
			}
			keys := store.Credentials{AccessKey: "key", SecretKey: "c2VjcmV0"}
			if at.Scheme == "gs" {
				keys = store.Credentials{}
			}
			s, err := Providers().Open(t.Context(), store.Config{Location: at, Role: store.RoleSource, Credentials: keys, Concurrency: 1})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := s.(store.PublicInspector).PublicByACL(t.Context()); err != nil || got != want {
				t.Errorf("PublicByACL() of %s with %q = %t, %v; want %t", c.url, response, got, err, want)
			}
			_ = s.Close()
		}
	}
}

// A tier can be added to a real MinIO server only with its encrypted protocol, so this one is a fake.
func TestBucketsShareTheRequestForTiers(t *testing.T) {
	var asked atomic.Int32
	minio := func(role store.Role, tiers string) (*Side, fsm.Side) {
		bucket := &vendor{}
		url := "s3://data/?region=us-east-1&endpoint=" + fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Server", "MinIO")
			switch r.URL.Path { // See cmd/admin-router.go in https://github.com/minio/minio.
			case "/minio/admin/v3/tier":
				asked.Add(1)
				fmt.Fprint(w, tiers)
			case "/minio/admin/v3/get-bucket-quota":
				w.WriteHeader(http.StatusNotFound)
				fmt.Fprint(w, `{"Code":"XMinioAdminNoSuchQuotaConfiguration"}`)
			default:
				bucket.ServeHTTP(w, r)
			}
		}))
		at, err := store.Parse(url)
		if err != nil {
			t.Fatal(err)
		}
		return &Side{Role: role, At: at, Credentials: store.Credentials{AccessKey: "key", SecretKey: "secret"}}, fsm.Side{URL: url}
	}
	source, from := minio(store.RoleSource, `[{"Name":"COLD"},{"Name":"WARM"}]`)
	destination, to := minio(store.RoleDestination, `[{"Name":"WARM"}]`)
	env := &Env{Stores: Providers(), Tiers: &TierCache{}}
	spec := fsm.Spec{Type: fsm.TypeCopy, Source: from, Destination: &to, Buckets: fsm.BucketsSpec{Create: true, All: true}}
	var buckets []leftbehind.Facts
	for _, name := range []string{"a", "b", "c"} {
		open, err := env.OpenSides(t.Context(), Sides{Source: source, Destination: destination}, "00", 1)
		if err != nil {
			t.Fatal(err)
		}
		spec.ID = fsm.ChildID("all", name)
		buckets = append(buckets, leftbehind.Facts{Bucket: name, Survey: open.Survey(t.Context(), spec, nil)})
		_ = open.Close()
	}
	list := slices.DeleteFunc(leftbehind.List(&spec, buckets...), func(e client.Leftover) bool { return e.Code == leftbehind.CodeUsers })
	if len(list) != 1 || list[0].Code != leftbehind.CodeTiers || list[0].Detail != "COLD" || asked.Load() != 2 {
		t.Errorf("List() = %+v after %d requests for tiers, want only the tier COLD after one to each server", list, asked.Load())
	}
	if older := buckets[0].Survey.At(3); older.Tiers != nil {
		t.Errorf("At(3) = %+v, want no names of tiers", older)
	}
}
