//go:build integration

package localcmd_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const userSecret = "the-secret-of-a-user"

// withUsers returns the assignments of a migration that carries users and may delete, followed by more.
func withUsers(more ...string) []string {
	return append([]string{"migration.users=true", "migration.users_other_buckets=true", "delete.max_share=100%"}, more...)
}

func (r *reversal) callAdmin(c *account.Client, request store.AdminRequest) {
	r.t.Helper()
	server := r.servers[c]
	at, err := store.Parse("s3://any?endpoint=" + server.URL)
	mustSucceed(r.t, err)
	keys := store.Credentials{AccessKey: server.AccessKey, SecretKey: server.SecretKey}
	opened, err := job.Providers()["s3"].Open(r.t.Context(), store.Config{Location: at, Credentials: keys})
	mustSucceed(r.t, err)
	defer opened.Close()
	_, err = opened.(store.AdminCaller).CallAdmin(r.t.Context(), request)
	mustSucceed(r.t, err)
}

func (r *reversal) addUser(c *account.Client, name string) {
	var data bytes.Buffer
	zipped := zip.NewWriter(&data)
	for file, text := range map[string]string{
		"users": `{"secretKey":"` + userSecret + `","status":"enabled"}`, "user_mappings": `{"policy":"readwrite"}`,
	} {
		w, err := zipped.Create("iam-assets/" + file + ".json")
		mustSucceed(r.t, err)
		fmt.Fprintf(w, "{%q:%s}", name, text)
	}
	mustSucceed(r.t, zipped.Close())
	r.callAdmin(c, store.AdminRequest{Method: http.MethodPut, Path: "import-iam", Body: data.Bytes()})
}

func (r *reversal) removeUser(c *account.Client, name string) {
	r.callAdmin(c, store.AdminRequest{Method: http.MethodDelete, Path: "remove-user", Query: url.Values{"accessKey": {name}}})
}

// erase permanently deletes the version of a key with the given index, from 0 for the oldest.
func (r *reversal) erase(c *account.Client, bucket, key string, index int) {
	content, err := c.ReadBucket(r.t.Context(), bucket)
	mustSucceed(r.t, err)
	mustSucceed(r.t, c.Delete(r.t.Context(), bucket, key, content.Keys[key][index].ID))
}

// eraseBucket deletes a bucket with all its versions.
func (r *reversal) eraseBucket(c *account.Client, bucket string) {
	ctx := r.t.Context()
	content, err := c.ReadBucket(ctx, bucket)
	mustSucceed(r.t, err)
	for key, versions := range content.Keys {
		for _, v := range versions {
			mustSucceed(r.t, c.Delete(ctx, bucket, key, v.ID))
		}
	}
	_, err = c.S3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &bucket})
	mustSucceed(r.t, err)
}

// write adds a version for each size.
func (r *reversal) write(c *account.Client, bucket, key string, sizes ...int) {
	for _, size := range sizes {
		_, err := c.Put(r.t.Context(), bucket, key, account.Object{Data: make([]byte, size)})
		mustSucceed(r.t, err)
	}
}

// wantAtOld compares the old server with a list of working users, and of keys with the sizes of their versions.
func (r *reversal) wantAtOld(want ...string) {
	r.t.Helper()
	state, err := r.old.Read(r.t.Context(), "")
	mustSucceed(r.t, err)
	var got []string
	for name, bucket := range state {
		got = append(got, name+"/")
		for key, versions := range bucket.Keys {
			text := name + "/" + key
			for _, v := range slices.DeleteFunc(versions, func(v account.Version) bool { return v.Marker }) {
				text += fmt.Sprint(" ", v.Size)
			}
			if text != name+"/"+key {
				got = append(got, text)
			}
		}
	}
	for _, name := range []string{"stays", "joined", "left-old", "left-new"} {
		server := *r.servers[r.old]
		server.AccessKey, server.SecretKey = name, userSecret
		if _, err := account.New(&server).List(r.t.Context(), "plain"); err == nil {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		r.t.Errorf("the old server has %q, want %q", got, want)
	}
}

// removeOnBothServers switches, removes one thing of each kind on each server, and tries to go back.
// Applications also add and delete objects in the ordinary way.
func (r *reversal) removeOnBothServers() (refusal string) {
	ctx := r.t.Context()
	for _, bucket := range []string{"plain", "sparse", "gone-before", "gone-new"} {
		r.create(bucket)
	}
	for _, bucket := range []string{"history", "gone-old"} {
		mustSucceed(r.t, r.old.CreateBucket(ctx, bucket, account.Enabled))
	}
	r.write(r.old, "gone-old", "key", 1, 2)
	for _, key := range []string{"before", "older", "current", "at-new", "deleted"} {
		r.write(r.old, "history", key, 1, 2)
	}
	r.write(r.old, "plain", "at-old", 1)
	r.put(r.old, "sparse", "kept") // Most of its keys need no work, so they are cut into a list.
	r.put(r.old, "sparse", "at-old")
	r.write(r.old, "plain", "deleted", 1)
	r.put(r.old, "plain", "key") // Going back keeps an extra object that is newer than all the matching ones.
	for _, name := range []string{"stays", "left-old", "left-new"} {
		r.addUser(r.old, name)
	}
	r.firstPass()
	r.eraseBucket(r.old, "gone-before")
	r.erase(r.old, "history", "before", 0)
	r.forward(withUsers()...)

	r.eraseBucket(r.old, "gone-old")
	r.eraseBucket(r.fresh, "gone-new")
	r.erase(r.old, "history", "older", 0)
	r.erase(r.old, "history", "current", 1)
	r.erase(r.fresh, "history", "at-new", 0)
	mustSucceed(r.t, r.old.Delete(ctx, "plain", "at-old", ""))
	mustSucceed(r.t, r.old.Delete(ctx, "sparse", "at-old", ""))
	r.removeUser(r.old, "left-old")
	r.removeUser(r.fresh, "left-new")
	r.addUser(r.fresh, "joined")
	r.write(r.fresh, "plain", "added", 1)
	for _, bucket := range []string{"plain", "history"} {
		mustSucceed(r.t, r.fresh.Delete(ctx, bucket, "deleted", ""))
	}

	if r.node == nil && r.gate == "" { // The plan shows the users, and the command then does not start.
		refusal = r.back(exitcode.Usage, withUsers()...)
		refusal += r.back(exitcode.Failed, withUsers("migration.users_exclude=left-old,left-new")...)
	} else {
		refusal = r.back(exitcode.Failed, withUsers()...)
	}
	output.Contains(r.t, "the refusal", refusal,
		"still work at the destination: left-new", "migration.users_exclude=left-new",
		"migration.users_exclude=left-old", "migration.users_revive=left-old",
		"still at the destination: gone-new", "buckets.exclude=gone-before,gone-old",
		"migration.revive=gone-before,gone-new,gone-old,history,plain,sparse")
	return refusal
}

func TestGoingBackKeepsRemovals(t *testing.T) {
	forEachReversal(t, "", func(r *reversal) {
		ctx, refusal := r.t.Context(), r.removeOnBothServers()
		command := regexp.MustCompile(`this command prints: brigade (ctl report [^;]*)`).FindStringSubmatch(refusal)
		if command == nil {
			r.t.Fatalf("the refusal does not advise ctl report --erased:\n%s", refusal)
		}
		script, _ := r.Run(exitcode.OK, strings.Fields(command[1])...)
		for _, line := range regexp.MustCompile(`(?m)^remove (.*)/(.*) (.*)$`).FindAllStringSubmatch(script, -1) {
			mustSucceed(r.t, r.old.Delete(ctx, line[1], line[2], line[3]))
		}
		r.removeUser(r.old, "left-new")
		r.eraseBucket(r.old, "gone-new")
		r.eraseBucket(r.fresh, "gone-old")
		mustSucceed(r.t, r.fresh.Delete(ctx, "history", "current", ""))
		mustSucceed(r.t, r.fresh.Delete(ctx, "plain", "at-old", ""))
		mustSucceed(r.t, r.fresh.Delete(ctx, "sparse", "at-old", ""))
		r.back(exitcode.OK, withUsers("migration.users_exclude=left-old", "buckets.exclude=gone-before")...)
		r.wantAtOld("stays", "joined", "plain/", "plain/key 3", "plain/added 1", "history/", "history/before 2",
			"history/older 2", "history/current 1", "history/at-new 2", "history/deleted 1 2",
			"sparse/", "sparse/key 3", "sparse/kept 4")
	})
}
