//go:build integration

package sameusers_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// startApplication uploads a public object in parts with the application's key. It returns a function that
// checks that the key, the stored ETag and the public URL work at a server.
func startApplication(t *testing.T, from *server) (worksAt func(*server)) {
	ctx, app, bucket, key := t.Context(), from.as("app-key"), aws.String("photos"), aws.String("public/logo")
	_, err := from.as("").PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: bucket, Policy: aws.String(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::photos/public/*"]},
		{"Effect":"Allow","Principal":{"AWS":["app"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::photos/own/*"]}]}`)})
	must(t, err)
	upload, err := app.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key})
	must(t, err)
	var parts types.CompletedMultipartUpload
	for i, size := range []int{5 << 20, 100} {
		number := aws.Int32(int32(i + 1))
		part, err := app.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: bucket, Key: key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(make([]byte, size)),
		})
		must(t, err)
		parts.Parts = append(parts.Parts, types.CompletedPart{ETag: part.ETag, PartNumber: number})
	}
	stored, err := app.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: bucket, Key: key, UploadId: upload.UploadId, MultipartUpload: &parts,
	})
	must(t, err)
	return func(s *server) {
		t.Helper()
		if _, err := s.as("app-key").HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: key, IfMatch: stored.ETag}); err != nil {
			t.Errorf("HeadObject() with the application's key and the stored ETag: %v", err)
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+"/photos/public/logo", nil)
		must(t, err)
		resp, err := http.DefaultClient.Do(req)
		must(t, err)
		defer resp.Body.Close()
		if n, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK || n != 5<<20+100 {
			t.Errorf("GET of the public URL = %s with %d bytes, %v, want the object", resp.Status, n, err)
		}
	}
}

// migrate runs the migration of old: to new:, and returns all of its output.
func migrate(b *treetest.Bench, code int, flags ...string) string {
	b.T.Helper()
	out, log := b.Run(code, append([]string{"migrate", "old:", "new:", "--yes"}, flags...)...)
	wantNoSecrets(b.T, b.Dir, out, log)
	return strings.Join(strings.Fields(out+log), " ")
}

func finish(b *treetest.Bench, code int, flags ...string) string {
	b.T.Helper()
	return migrate(b, code, append(flags, "--users", "--final", "-o", filepath.Join(b.Dir, "report.html"))...)
}

func readReport(b *treetest.Bench) string {
	page, err := os.ReadFile(filepath.Join(b.Dir, "report.html"))
	if err != nil {
		b.T.Fatal(err)
	}
	return string(page)
}

func TestApplicationChangesOnlyTheAddress(t *testing.T) {
	t.Parallel()
	b, from, to := treetest.NewBench(t), startServer(t, "photos"), startServer(t)
	addRemotes(b, "remote", from.S3Server, to.S3Server)
	if out := migrate(b, exitcode.OK, "--dry-run"); strings.Contains(out, "access keys") {
		t.Errorf("the plan for a server without users mentions them: %s", out)
	}
	access := from.populate()
	worksAt := startApplication(t, from)
	output.Contains(t, "the plan without --users", migrate(b, exitcode.OK, "--dry-run"), "app (photos)", "member (group team: photos)", "add --users")
	output.Contains(t, "the plan", migrate(b, exitcode.OK, "--users", "--dry-run"),
		"app-key (key of app)", "app-off (key of app, disabled): an import would enable it", "root-key (key of ")
	migrate(b, exitcode.OK, "--users", "--dump", "headers")
	to.wantAccess(map[string]string{"app": "", "app-key": ""})

	output.Contains(t, "migrate --final", finish(b, exitcode.OK, "--dump", "headers"), "safe to switch", "both servers before the switch: 11 access keys", "import-iam")
	output.Contains(t, "the report", readReport(b), "11 access keys verified on both servers")
	to.wantAccess(access)
	worksAt(to)

	to.call(http.MethodDelete, "remove-user", "accessKey=intern", nil)
	output.Contains(t, "migrate --final after the switch", finish(b, exitcode.OK), "missing since the switch: intern")
	to.wantAccess(map[string]string{"intern": ""})
}

func TestApplicationChangesOnlyTheAddressOnANode(t *testing.T) {
	t.Parallel()
	// Without a check, the cutover is not strict.
	for _, check := range []string{"migration.check=true", "migration.check=false"} {
		t.Run(check, func(t *testing.T) { cutOverOnANode(t, check) })
	}
}

func cutOverOnANode(t *testing.T, assignment string) {
	t.Parallel()
	n, from, to := treetest.StartNode(t, "--log-level", "debug"), startServer(t, "photos"), startServer(t)
	addRemotes(n.Bench, "ctl remote", from.S3Server, to.S3Server)
	access := from.populate()
	worksAt := startApplication(t, from)

	token := filepath.Join(n.Dir, "operator")
	n.Run(exitcode.OK, "ctl", "token", "add", "olga", "--role", "operator", "--out", token)
	refused := func(args ...string) {
		t.Helper()
		n.Stderr.Reset()
		if tree.Run(t.Context(), n.App, append(args, "--token-file", token)) == exitcode.OK {
			t.Errorf("an operator's %q succeeded, want an error", args)
		}
		output.Contains(t, "the operator's request", n.Stderr.String(), "migration.users", "admin")
	}
	add := []string{"ctl", "add", "old:", "new:", "--set", "preset=migrate", "--set", assignment, "--id", "m", "--watch", "--yes"}
	refused(append(add, "--set", "migration.users=true")...)
	n.Run(exitcode.OK, add...)
	n.Reaches("m", fsm.Waiting)
	refused("ctl", "edit", "m", "--set", "migration.users=true")
	n.Run(exitcode.OK, "ctl", "edit", "m", "--set", "migration.users=true")
	refused("ctl", "edit", "m", "--set", "migration.users_other_buckets=true")
	refused("ctl", "edit", "m", "--set", "migration.users_root_keys=carry")
	n.Reaches("m", fsm.Waiting)
	to.wantAccess(map[string]string{"app": ""})

	from.call(http.MethodPut, "set-user-status", "accessKey=app&status=disabled", nil)
	cutover := []string{"ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String()}
	_, log := n.Run(exitcode.Differs, cutover...)
	output.Contains(t, "ctl cutover", log, "ctl edit m --set migration.users_revoked=keep", "earlier rights: app (photos), ")
	to.wantAccess(map[string]string{"member": ""})
	n.Run(exitcode.OK, "ctl", "edit", "m", "--set", "migration.users_revoked=restore")
	n.Run(exitcode.OK, cutover...)
	to.wantAccess(access)
	worksAt(to)
	status, _ := n.Run(exitcode.OK, "ctl", "status", "m", "--json")
	output.Contains(t, "ctl status", status, "have lost at the source", "app (photos), ")
	wantNoSecrets(t, n.Dir, log, status, n.Log.String())
}

func TestCutoverAndEmailsAccountForUsers(t *testing.T) {
	t.Parallel()
	mail, n, from, to := servers.StartMail(t), treetest.StartNode(t), startServer(t, "photos"), startServer(t)
	addRemotes(n.Bench, "ctl remote", from.S3Server, to.S3Server)
	from.addUser("app", "readwrite")
	n.Run(exitcode.OK, "ctl", "set", "mail.from=b@test.local", "mail.to=ops@test.local", "mail.host=127.0.0.1",
		fmt.Sprint("mail.port=", mail.Plain), "mail.security=none")
	email := func(subject string) (text string) {
		n.Eventually("an email says "+subject, func() bool {
			return slices.ContainsFunc(mail.Kept(t), func(e servers.Envelope) bool {
				text, _, _ = strings.Cut(string(e.Message), "text/html")
				text = strings.Join(strings.Fields(text), " ")
				return strings.Contains(text, subject)
			})
		})
		return text
	}
	step := func(name string) string {
		out, log := n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", name, "-o", filepath.Join(n.Dir, "report.csv"))
		return out + log
	}
	n.Run(exitcode.OK, "ctl", "add", "old:", "new:", "--set", "preset=migrate", "--set", "migration.users=true", "--id", "m", "--yes")
	all := email("is ready for the cutover")
	output.Contains(t, "--step wait", step("wait"), "not installed yet:\n  users")
	all += step("stopped") + email("m: safe to switch")
	output.Contains(t, "the emails", all, "Access keys 1 verified on both servers")
	output.Contains(t, "--step switched", step("switched"), "both servers before the switch: 1 access key")
	for _, unwanted := range []string{"users, access keys", "of at least 0", "copied 0 B"} {
		if strings.Contains(all, unwanted) {
			t.Errorf("the emails and the cutover say %q, want no %q", all, unwanted)
		}
	}
}

func TestCutoverFindsBlockedUsersBeforeWritesStop(t *testing.T) {
	t.Parallel()
	n, from, to := treetest.StartNode(t), startServer(t, "photos"), startServer(t, "payroll")
	addRemotes(n.Bench, "ctl remote", from.S3Server, to.S3Server)
	from.addUser("app", "readwrite")
	n.Run(exitcode.OK, "ctl", "add", "old:", "new:", "--set", "preset=migrate", "--set", "migration.users=true", "--id", "m", "--yes")
	_, log := n.Run(exitcode.Differs, "ctl", "cutover", "m", "--step", "wait")
	output.Contains(t, "--step wait", log, "do not stop writes", "app (payroll)", "--set migration.users_other_buckets=true", "ctl run m")
	if got := jobstatus.StatusOf(new(n.Status("m"))); got.Health != jobstatus.NeedsAttention {
		t.Errorf("StatusOf() = %q, want %q", got, jobstatus.NeedsAttention)
	}
	n.Run(exitcode.OK, "ctl", "edit", "m", "--set", "migration.users_other_buckets=true")
	n.Run(exitcode.OK, "ctl", "run", "m")
	n.Eventually("the job is ready", func() bool { return jobstatus.StatusOf(new(n.Status("m"))).Phase == jobstatus.Ready })
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "wait")
}

func TestObstaclesAreFoundEarlyAndHaveRemedies(t *testing.T) {
	t.Parallel()
	b, from, to := treetest.NewBench(t), startServer(t, "photos"), startServer(t, "payroll")
	addRemotes(b, "remote", from.S3Server, to.S3Server)
	from.populate()
	from.addUser("backup", "readwrite")
	from.addUser("twin", "photos")
	to.load("users", `{"twin":{"secretKey":"`+secretMark+`other","status":"enabled"}}`)
	to.addPolicy("no-uploads", photosPolicy("Deny", "s3:DeleteObject"))
	to.addGroup("team", "", "twin")
	output.Contains(t, "an earlier run", migrate(b, exitcode.OK, "--users"),
		"key twin (another secret)", "policy no-uploads (other statements)", "group team (other members", "backup (payroll)")

	from.addPolicy("photos", photosPolicy("Allow", "s3:ListBucket", "s3:GetObject"))
	from.call(http.MethodDelete, "remove-user", "accessKey=backup", nil)
	output.Contains(t, "migrate --final", finish(b, exitcode.Usage), "nothing was written", "app, app-expiring, app-key", "backup",
		"--set migration.users_revoked=keep")
	to.wantAccess(map[string]string{"app": ""})

	to.addPolicy("no-uploads", photosPolicy("Deny", "s3:PutObject"))
	to.call(http.MethodPut, "update-group-members", "", []byte(`{"group":"team","members":["twin"],"isRemove":true}`))
	to.call(http.MethodPut, "update-group-members", "", []byte(`{"group":"team","isRemove":true}`))
	remedies := []string{"--set", "migration.users_revoked=restore", "--set", "migration.users_exclude=twin,root-key"}
	output.Contains(t, "migrate --final", finish(b, exitcode.OK, remedies...), "twin (photos): excluded", "backup: removed at the source")
	to.wantAccess(map[string]string{"app": "rw", "member": "rw", "intern": "r", "former": "", "twin": "", "backup": ""})

	// That was a rehearsal, after which a key is rotated and a user is removed.
	from.load("users", `{"member":{"secretKey":"`+secretMark+`new","status":"enabled"}}`)
	from.call(http.MethodDelete, "remove-user", "accessKey=intern", nil)
	output.Contains(t, "migrate --final --release", finish(b, exitcode.Usage, append(remedies, "--release")...),
		"key intern (removed at the source), key member (another secret)")
}

func TestRestoredAndExtraKeysAreNamed(t *testing.T) {
	t.Parallel()
	b, from, to := treetest.NewBench(t), startServer(t, "photos"), startServer(t)
	addRemotes(b, "remote", from.S3Server, to.S3Server)
	for _, name := range []string{"app", "leaver", "demoted"} {
		from.addUser(name, "readwrite")
	}
	to.addUser("leaked", "readwrite")
	to.addAccount("of-root", to.AccessKey, "")
	to.addUser("powerless", "")
	migrate(b, exitcode.OK, "--users")
	from.call(http.MethodPut, "set-user-status", "accessKey=leaver&status=disabled", nil)
	from.addUser("demoted", "readonly")
	output.Contains(t, "the run that accepts revocations",
		migrate(b, exitcode.OK, "--users", "--set", "migration.users_revoked=keep"), "grant that at the destination demoted, leaver")

	from.call(http.MethodPut, "set-user-status", "accessKey=app&status=disabled", nil)
	output.Contains(t, "the obstacle", finish(b, exitcode.Usage), "during the migration: app;", "earlier rights: app (readwrite);")
	restore := []string{"--set", "migration.users_revoked=restore"}
	extra := "leaked (readwrite), of-root (key of " + to.AccessKey + ")"
	named := []string{"have those rights app (readwrite) users,", "migration.users_exclude " + extra}
	output.Contains(t, "the plan", migrate(b, exitcode.OK, append(restore, "--users", "--dry-run")...), named...)
	out := finish(b, exitcode.OK, restore...)
	output.Contains(t, "the result", out, append(named, "both servers before the switch: 2 access keys")...)
	output.Contains(t, "the report", readReport(b), "have lost at the source", "app (readwrite)", extra)
	if strings.Contains(out, "powerless") {
		t.Errorf("the result names a key without access: %s", out)
	}
	to.wantAccess(map[string]string{"app": "rw", "leaver": "", "demoted": ""})
}

func TestOtherDestinationGetsAList(t *testing.T) {
	t.Parallel()
	b, from := treetest.NewBench(t), startServer(t, "photos")
	addRemotes(b, "remote", from.S3Server, servers.StartVersityGW(t))
	from.addUser("app", "readwrite")
	output.Contains(t, "migrate --final", finish(b, exitcode.OK), "lacks MinIO's admin API", "app (readwrite): lacks access",
		"app (cannot sign in; needs photos)")
}
