package main

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/servers"
)

// users records a local migration with --users between two MinIO servers, before its last pass. The
// user app has since been disabled to stop its writes, so only the job knows that it had access.
func users(s *set) error {
	from, err := s.store.StartMinIO(s.dir, "old")
	if err != nil {
		return err
	}
	defer from.Stop()
	to, err := s.store.StartMinIO(s.dir, "new")
	if err != nil {
		return err
	}
	defer to.Stop()
	ctx, old := context.Background(), account.New(from)
	if err := errors.Join(old.CreateBucket(ctx, "photos", account.Unversioned), addUser(from)); err != nil {
		return err
	}
	if _, err := old.Put(ctx, "photos", "a", account.Object{Data: []byte("a")}); err != nil {
		return err
	}
	keys := driver.Credentials(released.ServerAccessKey, released.ServerSecretKey, "SRC", "DST")
	s.program.Env = append(s.program.Env, keys...)
	return errors.Join(s.local("migrate", released.ServerURL("old"), released.ServerURL("new"), "--users", "--yes"),
		callAdmin(from, http.MethodPut, "set-user-status?accessKey=app&status=disabled", nil), s.addLocalStates())
}

// addUser creates the user app, who can write through a group.
func addUser(server *servers.S3Server) error {
	var body bytes.Buffer
	archive := zip.NewWriter(&body)
	for name, content := range map[string]string{
		"users":          fmt.Sprintf(`{"app":{"secretKey":%q,"status":"enabled"}}`, released.UserSecretKey),
		"groups":         `{"writers":{"members":["app"]}}`,
		"group_mappings": `{"writers":{"policy":"readwrite"}}`,
	} {
		file, err := archive.Create("iam-assets/" + name + ".json")
		if err != nil {
			return err
		}
		if _, err := io.WriteString(file, content); err != nil {
			return err
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	return callAdmin(server, http.MethodPut, "import-iam", body.Bytes())
}

// callAdmin sends a request to MinIO's admin API.
func callAdmin(server *servers.S3Server, method, call string, body []byte) error {
	r, err := http.NewRequest(method, server.URL+"/minio/admin/v3/"+call, bytes.NewReader(body))
	if err != nil {
		return err
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(body))
	r.Header.Set("X-Amz-Content-Sha256", sum)
	keys := aws.Credentials{AccessKeyID: server.AccessKey, SecretAccessKey: server.SecretKey}
	if err := v4.NewSigner().SignHTTP(r.Context(), keys, r, sum, "s3", server.Region, time.Now()); err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", call, response.Status)
	}
	return nil
}
