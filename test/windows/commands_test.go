//go:build integration && nightly

package windows_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
)

// sample returns four files, one of which has a path of more than MAX_PATH characters.
func sample() tree {
	return tree{"a.txt": "a", "empty": "", "照片/二 月.jpg": "photo", strings.Repeat("deep-directory/", 20) + "f": "deep"}
}

func TestCopy(t *testing.T) {
	m, files := newMachine(t), sample()
	m.write("src", files)
	copyAll := []string{"copy", m.path("src"), m.path("new/dst")}
	m.job(0, counts{Copied: 4}, copyAll...)
	m.wantTree("new/dst", files)
	m.job(0, counts{Skipped: 4}, copyAll...)

	files["a.txt"] = "longer"
	m.write("src", files)
	m.run(0, append(copyAll, "--dry-run")...)
	m.job(0, counts{Copied: 1, Skipped: 3}, append(copyAll, "--restart")...)
	m.wantTree("new/dst", files)

	m.write(".", tree{"list.txt": "a.txt\r\n"})
	m.job(0, counts{Copied: 1}, "copy", m.path("src"), m.path("listed"), "--files-from", m.path("list.txt"))
	m.wantTree("listed", tree{"a.txt": "longer"})
}

func TestResumeAfterKill(t *testing.T) {
	m := newMachine(t)
	files := tree{"done": "copied before the kill"}
	m.write("src", files)
	copyAll := []string{"copy", m.path("src"), m.path("dst")}
	m.job(0, counts{Copied: 1}, copyAll...)

	// At this rate, the file takes longer than the timeout.
	files["large"] = strings.Repeat("0123456789abcde\n", 5<<20)
	m.write("src", files)
	cmd := m.command(append(copyAll, "--bandwidth", "200K")...)
	must(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for !hasPartialFile(m.host("dst")) {
		select {
		case err := <-exited:
			t.Fatalf("brigade copy ended with %v before it wrote a temporary file", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	must(t, cmd.Process.Kill())
	<-exited

	var report struct{ Pass int }
	m.report(0, &report, copyAll...)
	if report.Pass != 2 {
		t.Errorf("brigade copy finished pass %d, want the interrupted pass 2", report.Pass)
	}
	m.wantTree("dst", files)
}

// hasPartialFile reports whether dir has a temporary file that is not an empty probe.
func hasPartialFile(dir string) bool {
	names, _ := filepath.Glob(filepath.Join(dir, ".brigade-*.tmp"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() > 0 {
			return true
		}
	}
	return false
}

func TestSync(t *testing.T) {
	m, files := newMachine(t), sample()
	m.write("src", files)
	// Each deletion changes the directory's times while others examine them.
	old := tree{"a.txt": "outdated", "old/extra": "y"}
	for i := range 49 {
		old[fmt.Sprint("extra", i)] = "x"
	}
	m.write("dst", old)
	// A pass keeps the files that were written just before it began.
	time.Sleep(2 * time.Second)
	sync := []string{"sync", m.path("src"), m.path("dst"), "--yes", "--set", "delete.max_share=100%"}
	m.job(0, counts{Copied: 4, Deleted: 50}, sync...)
	m.wantTree("dst", files)
	if _, err := os.Stat(m.host("dst/old")); !os.IsNotExist(err) {
		t.Errorf("Stat(dst/old) = %v, want the emptied directory to be removed", err)
	}

	must(t, os.Remove(m.host("src/a.txt")))
	time.Sleep(2 * time.Second)
	m.job(0, counts{Skipped: 3, Deleted: 1}, append(sync, "--trash", ".trash")...)
	if saved, _ := filepath.Glob(m.host("dst/.trash/*/a.txt")); len(saved) != 1 {
		t.Errorf("the trash has %q, want one copy of a.txt", saved)
	}
}

func TestCheck(t *testing.T) {
	m := newMachine(t)
	m.write("src", sample())
	m.write("dst", sample())
	check := []string{"check", m.path("src"), m.path("dst")}
	m.run(0, check...)
	m.write("dst", tree{"a.txt": "b"}) // the size and time are the same
	m.run(exitcode.Differs, check...)
	m.run(0, append(check, "--repair")...)
	m.wantTree("dst", sample())
}

func TestOssimportJob(t *testing.T) {
	m, files := newMachine(t), sample()
	server, account, url := oss.Start(t)
	bucket := server.NewBucket("photos")
	m.write("src", files)
	config := fmt.Sprintf(`jobName=local_test
jobType=import
srcType=local
srcPrefix=%s/
destAccessKey=%s
destSecretKey=%s
destDomain=%s
destBucket=photos
destPrefix=2020/
`, strings.ReplaceAll(m.path("src"), `\`, "/"), account.AccessKey, account.SecretKey, url)
	m.write("conf", tree{"local_job.cfg": strings.ReplaceAll(config, "\n", "\r\n")})
	m.job(0, counts{Copied: 4}, "import", m.path("conf/local_job.cfg"))
	for name, content := range files {
		if o := bucket.Get("2020/" + name); o == nil || string(o.Data) != content {
			t.Errorf("Get(2020/%s) = %+v, want the content %q", name, o, content)
		}
	}
}
