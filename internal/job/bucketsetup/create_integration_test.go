//go:build integration

package bucketsetup_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/account"
	fakecos "github.com/bucketbrigade/brigade/test/fakes/cos"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCreationSurvivesCrashes(t *testing.T) {
	r := newRig(t, account.Unversioned, "tags")
	r.crashAt = fsm.StageCreating
	r.expectError("", "crashed")
	r.crashAt = fsm.StageReady
	r.expectError("PUT, PUT tagging", "crashed")
	r.expect("", "tags:copied")
}

func TestCreationSurvivesALostResponse(t *testing.T) {
	r := newRig(t, account.Unversioned, "tags")
	r.once("PUT", func(w http.ResponseWriter, req *http.Request) {
		r.proxy.ServeHTTP(httptest.NewRecorder(), req)
		w.WriteHeader(http.StatusBadGateway)
	})
	r.expect("PUT, PUT tagging", "tags:copied")
}

func TestBucketsOfOthersAreNotConfigured(t *testing.T) {
	now := time.Now()
	earlier := now.Add(-time.Hour).UnixNano()
	r := newRig(t, account.Unversioned, "tags")
	r.once("PUT", refuse(http.StatusForbidden, "AccessDenied"))
	r.expectError("PUT", "s3:CreateBucket")
	denied := r.job.Bucket
	r.once("PUT", func(w http.ResponseWriter, req *http.Request) { // Another client wins the race.
		r.proxy.ServeHTTP(httptest.NewRecorder(), req)
		r.proxy.ServeHTTP(w, req)
	})
	r.expect("PUT", "tags:not copied")

	for _, state := range []*fsm.Bucket{
		nil, denied,
		{Stage: fsm.StageCreating, Intent: earlier},
		{Stage: fsm.StageReady, Intent: now.UnixNano(), Created: true, CreatedBy: earlier},
	} {
		t.Logf("starting from %+v", state)
		r.job.Bucket = state
		r.expect("", "tags:not copied")
	}
	_, err := r.Put(t.Context(), "new", "key", account.Object{})
	r.must(err)
	r.job.Bucket = &fsm.Bucket{Stage: fsm.StageCreating, Intent: now.UnixNano()}
	r.expect("", "tags:not copied")
}

func TestObjectLockIsOmittedOnlyIfTheJobCanDoWithout(t *testing.T) {
	r, unsupported := newRig(t, account.Locked, "object_lock"), refuse(http.StatusNotImplemented, "NotImplemented")
	r.spec.Preserve.ObjectLock = true
	r.once("PUT", unsupported)
	r.expectError("PUT", "NotImplemented")
	r.spec.Preserve.ObjectLock = false
	r.once("PUT", unsupported)
	r.once("PUT object-lock", unsupported)
	r.expect("PUT, PUT, PUT object-lock", "versioning:not copied, object_lock:not copied")
}

func TestBucketIsCreatedInTheRegionOfItsURL(t *testing.T) {
	r := newRig(t, account.Unversioned)
	r.sides.Destination.At.Options.Set("region", "eu-west-1")
	r.once("HEAD", http.NotFound)
	r.once("GET encoding-type=url&list-type=2&max-keys=1&prefix", refuse(http.StatusForbidden, "AccessDenied"))
	r.once("PUT", func(_ http.ResponseWriter, req *http.Request) {
		const want = "<LocationConstraint>eu-west-1</LocationConstraint>"
		if body, _ := io.ReadAll(req.Body); !strings.Contains(string(body), want) {
			t.Errorf("the request has the body %q, want %s in it", body, want)
		}
	})
	r.expect("PUT", "")
}

func (r *rig) checkState(bucket string, want job.BucketState) {
	r.t.Helper()
	side := *r.sides.Destination
	side.At.Bucket = bucket
	if got, err := r.env.BucketStatus(r.t.Context(), &side); err != nil || got.State != want {
		r.t.Errorf("BucketStatus(%s) = %+v, %v; want %s", side.At.Plain(), got, err, want)
	}
}

func TestBucketStatus(t *testing.T) {
	r := newRig(t, account.Unversioned)
	r.checkState("old", job.BucketExists)
	r.checkState("new", job.BucketMissing)
	for _, name := range []string{"ab", "Upper", "a_b", "a..b", "127.0.0.1", strings.Repeat("a", 64)} {
		r.checkState(name, job.BucketInvalid)
	}
	user := r.server.NewRestrictedUser(t)
	r.sides.Destination.Credentials = store.Credentials{AccessKey: user.AccessKey, SecretKey: user.SecretKey}
	r.checkState("old", job.BucketTaken)
	r.sides.Destination.Credentials.SecretKey = "wrong"
	r.expectError("", "SignatureDoesNotMatch")
}

func TestOtherProvidersCreateBuckets(t *testing.T) {
	const bucket = "new-1250000000"
	for scheme, start := range map[string]func(*testing.T) (query, access, secret string){
		"oss": func(t *testing.T) (string, string, string) {
			_, o, url := fakeoss.Start(t)
			return "endpoint=" + url + "&region=" + o.Region, o.AccessKey, o.SecretKey
		},
		"cos": func(t *testing.T) (string, string, string) {
			_, o, url := fakecos.Start(t)
			return "endpoint=" + url + "&region=" + o.Region, o.AccessKey, o.SecretKey
		},
		"azblob": func(t *testing.T) (string, string, string) {
			a := servers.StartAzurite(t)
			return "endpoint=" + a.URL + "/" + a.Account + "&account=" + a.Account, a.Account, a.Key
		},
		"gs": func(t *testing.T) (string, string, string) {
			t.Setenv("GOOGLE_CLOUD_PROJECT", "test-project")
			return "anonymous=true&endpoint=" + servers.StartFakeGCS(t).URL, "", ""
		},
	} {
		t.Run(scheme, func(t *testing.T) {
			query, access, secret := start(t)
			r, want := newRig(t, account.Suspended, "tags"), "tags:not copied"
			r.sides.Destination = r.side(store.RoleDestination, scheme+"://"+bucket+"/?"+query, access, secret)
			if scheme == "oss" || scheme == "cos" {
				r.spec.Versions, want = fsm.VersionsAll, "versioning:adapted, "+want
			} else {
				want = "versioning:not copied, " + want
			}
			r.checkState("Not_Valid", job.BucketInvalid)
			r.checkState(bucket, job.BucketMissing)
			r.expect("", want)
			r.checkState(bucket, job.BucketExists)
		})
	}
}

func TestBucketThatIsReplacedWithinSecondsIsNotConfigured(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.spec.Buckets.Settings = nil
	r.expect("PUT", "")
	later := time.Now().Add(4 * time.Second) // versitygw lists this as the creation time.
	r.must(os.Chtimes(filepath.Join(r.server.Dir, "new"), later, later))
	r.expect("", "")
	r.spec.Buckets.Settings = []string{"policy"}
	r.expect("", "policy:not copied")
}
