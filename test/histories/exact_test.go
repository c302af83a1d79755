//go:build integration

package histories_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestMigrationOverlooksNothing covers the differences that copy and sync ignore, and the copies of which a
// migration has no record.
func TestMigrationOverlooksNothing(t *testing.T) {
	t.Parallel()
	src, minio, versity := servers.StartMinIO(t), servers.StartMinIO(t), servers.StartVersityGW(t)
	const plain, versioned = account.Unversioned, account.Enabled
	for name, c := range map[string]struct {
		to   *servers.S3Server
		kind account.Kind
		run  func(*world)
	}{
		"folders":                          {minio, plain, changedFolders},
		"folders with versions":            {minio, versioned, changedFolders},
		"folders as directories":           {versity, plain, changedFolders},
		"folder events":                    {minio, plain, folderEvents},
		"folder events with versions":      {minio, versioned, folderEvents},
		"folder of an application":         {minio, plain, foreignFolder},
		"earlier copies":                   {minio, plain, earlierCopies},
		"earlier versions":                 {minio, versioned, earlierCopies},
		"earlier versions and reset times": {versity, versioned, earlierCopies},
		"touched file":                     {versity, plain, touchedFile},
		"self-copy":                        {minio, versioned, selfCopies},
		"self-copy without stamps":         {versity, versioned, selfCopies},
		"replaced folder":                  {versity, plain, replacedFolder},
		"replaced folder with versions":    {versity, versioned, replacedFolder},
		"checksum and class":               {minio, plain, checksumAndClass},
		"checksum and class with versions": {minio, versioned, checksumAndClass},
		"killed":                           {minio, plain, killedFinal},
		"killed without stamps":            {versity, plain, killedFinal},
		"copy of a follower":               {minio, plain, followersCopy},
		"new address":                      {minio, plain, newAddress},
		"weaker check":                     {minio, plain, weakerCheck},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, src, c.to)
			w.create(c.kind, c.kind)
			w.src.write("file", "a")
			c.run(w)
		})
	}
}

func (w *world) migrate(code int, flags ...string) string {
	w.Helper()
	return w.exec(code, w.presetArgs("migrate", append(flags, "--yes")...)...)
}

// finishAudited finishes the migration, and requires that it lists every difference.
func (w *world) finishAudited() {
	w.Helper()
	var result migration.Result
	must(w.T, json.NewDecoder(strings.NewReader(w.migrate(0, "--final", "--json"))).Decode(&result))
	for i := range result.Job.Leftovers {
		result.Job.Leftovers[i].Bucket = ""
	}
	w.Logf("staying behind: %v", result.Job.Leftovers)
	w.audit(result.Job.Leftovers)
}

func (w *world) audit(listed []migration.Leftover) {
	w.Helper()
	src, dst := w.src.read(), w.dst.read()
	dst.Settings = src.Settings
	m := migration.Migration{Source: account.State{"": src}, After: account.State{"": dst}, Leftovers: listed}
	if breaches := migration.Audit(m); len(breaches) > 0 {
		w.Errorf("the migration has %s", migration.Summary(breaches))
	}
}

func (w *world) eventually(what string, done func() bool) {
	w.Helper()
	for began := time.Now(); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			w.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (w *world) awaitCopy(key string) {
	w.Helper()
	w.eventually(key+" is copied", func() bool { etags, _ := w.dst.listed(); return etags[key] != "" })
}

func withMetadata(name, value string) account.Object {
	return account.Object{ContentType: "application/x-directory", Metadata: map[string]string{name: value}}
}

func (w *world) wantMetadata(key, name, want string) {
	w.Helper()
	history := w.dst.read().Keys[key]
	if len(history) == 0 || history[len(history)-1].Metadata[name] != want {
		w.Errorf("the copy of %s is %#v, want the metadata %s=%s", key, history, name, want)
	}
}

func (w *world) addFolders() {
	for _, key := range []string{"private/", "empty/", "tree/", "tree/sub/", "unmarked/", "unchanged/"} {
		w.src.putAged(key, withMetadata("mode", "755"), time.Hour)
	}
	for _, key := range []string{"private/a", "tree/sub/a", "unmarked/a"} {
		w.src.write(key, "a")
	}
}

// changeFolders changes what addFolders has written, and returns the keys.
func (w *world) changeFolders() []string {
	w.src.put("private/", withMetadata("mode", "700"))
	deleted := []string{"empty/", "tree/sub/a", "tree/sub/", "tree/", "unmarked/"}
	for _, key := range deleted {
		w.src.write(key, "-")
	}
	return append(deleted, "private/")
}

func changedFolders(w *world) {
	w.addFolders()
	w.migrate(0)
	w.migrate(0)
	w.changeFolders()
	before := w.proxy.KeyCount(s3op.HeadObject, "unchanged/")
	w.finishAudited()
	w.wantMetadata("private/", "mode", "700")
	if n := w.proxy.KeyCount(s3op.HeadObject, "unchanged/") - before; n > 0 {
		w.Errorf("migrate --final sent %d HEAD requests for an unchanged folder, want 0", n)
	}
}

// watch starts a migration without a check on a node. It returns functions that run ctl, and send events.
func (w *world) watch() (ctl func(...string) []byte, report func(keys ...string)) {
	try := w.startNode()
	w.eventually("the node responds", func() bool { _, err := try("status"); return err == nil })
	ctl = func(args ...string) []byte {
		out, err := try(args...)
		must(w.T, err)
		return out
	}
	ctl(w.presetArgs("add", "--yes", "--id=m", "--set=preset=migrate", "--set=watch.source=webhook", "--set=migration.check=false")...)
	ctl("cutover", "m", "--step", "wait")
	return ctl, func(keys ...string) {
		path := filepath.Join(w.TempDir(), "keys")
		must(w.T, os.WriteFile(path, []byte(strings.Join(keys, "\n")), 0o600))
		ctl("changes", "m", path)
	}
}

func folderEvents(w *world) {
	w.addFolders()
	ctl, report := w.watch()
	report(w.changeFolders()...)
	ctl("cutover", "m", "--step", "stopped", "--timeout", "2m")
	w.audit(nil)
}

// putLate writes an object whose time is clearly later than the start of any pass so far.
func (b bucket) putLate(key string, o account.Object) { b.putAged(key, o, -5*time.Second) }

func foreignFolder(w *world) {
	w.migrate(0)
	w.dst.putLate("new/", withMetadata("mode", "700"))
	w.migrate(4, "--final")
	w.wantMetadata("new/", "mode", "700")
}

func earlierCopies(w *world) {
	full := account.Object{Data: []byte("a"), ContentType: "text/plain", Metadata: map[string]string{"customer": "42"}}
	full.Headers.CacheControl = "no-store"
	for _, key := range []string{"bare", "complete", "superseded"} {
		w.src.putAged(key, full, time.Hour)
	}
	w.dst.put("complete", full)
	w.dst.write("bare", "a")
	w.dst.write("superseded", "a")
	w.src.putLate("superseded", account.Object{Data: []byte("b"), ContentType: "text/plain"})
	w.migrate(0)
	w.wantMetadata("bare", "customer", "42")
	requests := func() int {
		return w.proxy.KeyCount(s3op.HeadObject, "complete") + w.proxy.KeyCount(s3op.PutObject, "bare")
	}
	before := requests()
	w.migrate(0)
	w.finishAudited()
	if n := requests() - before + w.proxy.KeyCount(s3op.PutObject, "complete"); n > 0 {
		w.Errorf("the migration sent %d needless requests for the earlier copies, want 0", n)
	}
}

func touchedFile(w *world) {
	w.src.put("touched", withMetadata("mtime", "1000"))
	w.migrate(0)
	w.src.put("touched", withMetadata("mtime", "2000"))
	w.finishAudited()
}

func killedFinal(w *world) {
	w.migrate(0)
	for _, key := range []string{"blocked", "deleted", "rewritten", "taken"} {
		w.src.putLate(key, account.Object{Data: []byte("first"), ContentType: "text/plain"})
	}
	// Keys are committed in order, so the copies after the blocked one get no records.
	w.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Key: "blocked", Fault: faults.Fault{Until: w.Context().Done(), Reset: true}})
	run, err := driver.Capture(w.program.Command(w.Context(), w.presetArgs("migrate", "--yes", "--final")...))
	must(w.T, err)
	for _, key := range []string{"deleted", "rewritten", "taken"} {
		w.awaitCopy(key)
	}
	run.Kill()
	w.proxy.Clear()
	w.src.write("deleted", "-")
	w.src.write("rewritten", "b")
	w.src.write("taken", "-")
	w.dst.put("taken", account.Object{Data: []byte("an application's"), Metadata: map[string]string{"by": "application"}})
	w.migrate(4, "--final")
	w.wantMetadata("taken", "by", "application")
	w.dst.write("taken", "-")
	w.finishAudited()
}

// followersCopy makes a pass list the copy of a short-lived object, which a follower has not committed.
func followersCopy(w *world) {
	// If most keys needed work, the scan would leave them to a task that waits for the follower.
	for _, key := range strings.Fields("file m n o p q r s") {
		w.src.putAged(key, account.Object{Data: []byte("a")}, time.Hour)
	}
	ctl, report := w.watch()
	// The follower cannot commit the lock while the key before it is blocked.
	w.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.HeadObject}, Key: "blocked", Fault: faults.Fault{Until: w.Context().Done()}})
	w.src.putLate("lock", account.Object{Data: []byte("a")})
	report("blocked", "lock")
	w.awaitCopy("lock")
	w.src.write("lock", "-")
	ctl("run", "m")
	var status client.Job
	w.eventually("the pass has found the copy", func() bool {
		must(w.T, json.Unmarshal(ctl("status", "--jobID", "m", "--json"), &status))
		return status.Objects.Extra > 0
	})
	if status.Objects.Conflicts > 0 {
		w.Errorf("the pass has the counts %+v, want no conflicts", status.Objects)
	}
}

func newAddress(w *world) {
	w.src.write("lock", "a")
	w.exec(0, "migrate", w.src.url(w.src.server.URL), w.dst.url(w.dst.server.URL), "--yes")
	w.migrate(0)
	w.src.write("lock", "-")
	w.finishAudited()
}

// weakerCheck hides other content behind the size and the recorded time of a file.
func weakerCheck(w *world) {
	dir := w.TempDir()
	must(w.T, os.WriteFile(filepath.Join(dir, "k"), []byte("right"), 0o600))
	line := []string{"migrate", dir, w.dst.url(w.proxy.URL), "--yes"}
	w.exec(0, line...)
	w.dst.putLate("k", account.Object{Data: []byte("wrong"), Metadata: w.dst.read().Keys["k"][0].Metadata})
	w.exec(4, append(line, "--final")...)
	w.exec(4, append(line, "--final", "--verify", "size", "--set", "preserve.object_lock=false")...)
}

// selfCopies changes metadata while versioning is suspended, which MinIO does without a new version.
func selfCopies(w *world) {
	file := account.Object{Data: []byte("a"), ContentType: "text/plain", Metadata: map[string]string{"mode": "755"}}
	w.src.write("current", "b")
	w.src.put("current", file)
	id := w.src.put("named", file)
	must(w.T, w.src.SetVersioning(w.Context(), w.src.name, account.Suspended))
	w.src.put("null", file)
	w.migrate(0)
	queries := map[string]string{"current": "", "named": "?versionId=" + id, "null": ""}
	chmod := func(mode string, flags ...string) {
		for key, query := range queries {
			_, err := w.src.S3.CopyObject(w.Context(), &s3.CopyObjectInput{
				Bucket: &w.src.name, Key: &key, CopySource: new(w.src.name + "/" + key + query), ContentType: &file.ContentType,
				MetadataDirective: types.MetadataDirectiveReplace, Metadata: map[string]string{"mode": mode},
			})
			must(w.T, err)
		}
		w.migrate(0, flags...)
		for key := range queries {
			w.wantMetadata(key, "mode", mode)
		}
	}
	chmod("700")
	chmod("600", "--final")
}

func (w *world) wantListed(result, code string, want bool) {
	w.Helper()
	if got := strings.Contains(result, `"`+code+`"`); got != want {
		w.Errorf("migrate lists %s: %v, want %v; it printed %s", code, got, want, result)
	}
}

func replacedFolder(w *world) {
	tagged := withMetadata("mode", "755")
	tagged.Tags = map[string]string{"a": "b"}
	w.src.put("dir/", tagged)
	w.wantListed(w.migrate(0, "--json"), "object.header", false)
	w.src.put("dir/", account.Object{ContentType: "httpd/unix-directory", Metadata: map[string]string{"mode": "700"}})
	w.wantListed(w.migrate(0, "--final", "--json"), "object.header", true)
	out, err := w.dst.S3.GetObjectTagging(w.Context(), &s3.GetObjectTaggingInput{Bucket: &w.dst.name, Key: new("dir/")})
	must(w.T, err)
	if len(out.TagSet) > 0 {
		w.Errorf("the copy of dir/ has %d tags, want 0", len(out.TagSet))
	}
}

func checksumAndClass(w *world) {
	put := func(b bucket, key string, sum types.ChecksumAlgorithm, class types.StorageClass) {
		_, err := b.S3.PutObject(w.Context(), &s3.PutObjectInput{
			Bucket: &b.name, Key: &key, Body: strings.NewReader("a"), ChecksumAlgorithm: sum, StorageClass: class,
		})
		must(w.T, err)
	}
	migrate := func(listed bool, flags ...string) {
		result := w.migrate(0, append(flags, "--json")...)
		w.wantListed(result, "object.checksum", listed)
		w.wantListed(result, "object.storage_class", listed)
	}
	put(w.src, "ordinary", types.ChecksumAlgorithmCrc32, types.StorageClassReducedRedundancy)
	migrate(false)
	migrate(false)
	put(w.src, "sha", types.ChecksumAlgorithmSha256, "")
	put(w.src, "earlier", "", types.StorageClassReducedRedundancy)
	put(w.dst, "earlier", "", "")
	migrate(true)
	migrate(true, "--final")
}
