//go:build integration && nightly && linux

package gate

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestPause measures the time from the start of "hold" to the end of "release", while the clients
// are writing. The target is 3 seconds, with a tolerance of 20%.
func TestPause(t *testing.T) {
	sizes := []int{1000}
	if figure.Enforced() {
		sizes = append(sizes, 100_000)
	}
	for _, objects := range sizes {
		t.Run(fmt.Sprint(objects), func(t *testing.T) {
			r := newTrial(t, scenario{users: true})
			if figure.Enforced() {
				r.deadline = "8s" // the default
			}
			fill(t, r.oldServer, objects)
			fill(t, r.newServer, objects)
			r.verify()
			pause := r.reached["after release"].Sub(r.reached["before hold"])
			figure.AtMost(t, fmt.Sprintf("hold to release with %d objects", objects), pause, 3600*time.Millisecond)
		})
	}
}

// fill creates a bucket of equal objects, in folders of 500. MinIO keeps a small object in one file
// that does not contain its key, so hard links replace all but one request per folder.
func fill(t *testing.T, server *servers.S3Server, objects int) {
	t.Helper()
	const name, perFolder = "archive", 500
	client := account.New(server)
	must(t, client.CreateBucket(t.Context(), name, account.Unversioned))
	for folder := range objects / perFolder {
		_, err := client.Put(t.Context(), name, fmt.Sprint(folder, "/0"), account.Object{Data: []byte("content")})
		must(t, err)
		dir := filepath.Join(server.Dir, name, fmt.Sprint(folder))
		for i := 1; i < perFolder; i++ {
			object := filepath.Join(dir, fmt.Sprint(i))
			must(t, os.Mkdir(object, 0o755))
			must(t, os.Link(filepath.Join(dir, "0", "xl.meta"), filepath.Join(object, "xl.meta")))
		}
	}
	listing, err := client.S3.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String(name), Prefix: aws.String("0/")})
	must(t, err)
	if len(listing.Contents) != perFolder {
		t.Fatalf("MinIO lists %d objects in a folder, want %d", len(listing.Contents), perFolder)
	}
}
