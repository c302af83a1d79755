//go:build integration && linux

package applications

import (
	"errors"
	"net/http"
	"regexp"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
)

// printedKey matches a key that Garage has created.
var printedKey = regexp.MustCompile(`(?s)Key ID: +(\w+).*?Secret key: +(\w+)`)

// grantAccess runs the commands in the guide's section on a product. Its first block is for every
// application, and its second one for those with a public bucket.
func (s *site) grantAccess(product string) {
	s.t.Helper()
	blocks := shellBlocks(s.t, englishGuide, product)
	for _, app := range s.sessions {
		admin := s.operator.with(s.new.AdminEnv...).with(app.variables()...).with("ALIAS=new_admin")
		if key := printedKey.FindStringSubmatch(admin.run(blocks[0])); key != nil {
			app.accessKey, app.secretKey = key[1], key[2]
		}
		if app.public && len(blocks) > 1 {
			admin.run(blocks[1])
		}
	}
}

// checkIsolation checks that neither anonymous clients nor other applications can write to an
// application's bucket at the new server, or list it unless it is public.
func (s *site) checkIsolation() {
	s.t.Helper()
	clients := map[string]*s3.Client{"an anonymous client": s.newClient(aws.AnonymousCredentials{})}
	for _, app := range s.sessions {
		clients[app.name] = s.newClient(credentials.NewStaticCredentialsProvider(app.accessKey, app.secretKey, ""))
	}
	for _, owner := range s.sessions {
		for name, client := range clients {
			if name == owner.name {
				continue
			}
			_, err := client.PutObject(s.t.Context(), &s3.PutObjectInput{Bucket: &owner.name, Key: aws.String("foreign")})
			if !isDenied(err) {
				s.t.Errorf("a write of %s to the bucket %s returned %v, want status 403", name, owner.name, err)
			}
			_, err = client.ListObjectsV2(s.t.Context(), &s3.ListObjectsV2Input{Bucket: &owner.name})
			if !owner.public && !isDenied(err) {
				s.t.Errorf("a listing by %s of the bucket %s returned %v, want status 403", name, owner.name, err)
			}
		}
	}
}

// checkPublicURLs reads from the public buckets without a key.
func (s *site) checkPublicURLs(product string, r report) {
	s.t.Helper()
	for _, app := range s.sessions {
		// Garage's S3 API has no anonymous access.
		excused := product == "Garage" && r.lists(app.name, "bucket.policy")
		if app.public && !excused {
			s.operator.run(`curl -fsS --cacert "$SSL_CERT_FILE" "$NEW_ENDPOINT/` + app.name + `/index.html"`)
		}
	}
}

// newClient returns a client of the new server.
func (s *site) newClient(keys aws.CredentialsProvider) *s3.Client {
	return s3.New(account.New(s.new).S3.Options(), func(o *s3.Options) { o.Credentials = keys })
}

func isDenied(err error) bool {
	var response interface{ HTTPStatusCode() int }
	return errors.As(err, &response) && response.HTTPStatusCode() == http.StatusForbidden
}
