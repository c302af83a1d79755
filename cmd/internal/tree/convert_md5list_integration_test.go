//go:build integration

package tree_test

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func decode(t *testing.T, text string, to any) {
	t.Helper()
	must(t, json.Unmarshal([]byte(text), to))
}

// md5List exports a job, and returns the MD5s in its list by name. It fails the test if the list
// says that it is incomplete.
func (s *site) md5List(id string) map[string]string {
	s.T.Helper()
	dir := s.T.TempDir()
	s.Run(exitcode.OK, "ctl", "export", id, dir, "--format", "osstransfer")
	text, err := os.ReadFile(filepath.Join(dir, "jobs", id, id+"-check-md5-list.txt"))
	must(s.T, err)
	sums := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, sum, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			sums[name] = sum
		} else if !strings.HasPrefix(line, "####") {
			s.T.Errorf("the MD5 list of %s has the note %q, want none", id, line)
		}
	}
	return sums
}

// addLargeFiles adds an empty file, one that is streamed and one for a multipart upload.
func (s *site) addLargeFiles() {
	s.Write("empty", "")
	s.Write("streamed", strings.Repeat("a", 4<<20+1))
	s.Write("parts", strings.Repeat("abcdefghijk", 1<<20))
}

// wantMD5s checks that a job's list has the MD5 of each source file, under its name after prefix.
func (s *site) wantMD5s(id, prefix string) {
	s.T.Helper()
	want := map[string]string{}
	for _, key := range strings.Fields("d/0 d/1 d/2 d/3 d/4 d/5 d/6 d/7 d/8 d/9 empty streamed parts") {
		content, err := os.ReadFile(filepath.Join(s.Src, key))
		must(s.T, err)
		want[prefix+key] = fmt.Sprintf("%x", md5.Sum(content))
	}
	s.want("the MD5 list of "+id, s.md5List(id), want)
}

var smallParts = []string{"--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB"}

// TestMD5ListIsComplete checks the list of check-mode=md5 for objects that are copied in every way,
// resumed, skipped and verified.
func TestMD5ListIsComplete(t *testing.T) {
	t.Parallel()
	t.Run("from files", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, osstransfer.Tool, false)
		s.addLargeFiles()
		s.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Get("partNumber") == "2" {
				s.server.OnRequest(nil)
				s.Signals <- os.Interrupt
			}
			return false
		})
		s.Run(exitcode.Interrupted, append([]string{"import", s.file(nil), "--concurrency", "1"}, smallParts...)...)
		for range 2 { // the rest of the first pass, and another
			s.run(exitcode.OK, nil, smallParts...)
			s.wantMD5s("photos", s.Src+"/")
		}
		s.want("the skipped objects", s.run(exitcode.OK, values{"job-ID": "skips"}).Objects.Skipped, 13)
		s.wantMD5s("skips", s.Src+"/")
		s.run(exitcode.OK, values{"job-ID": "check", "job-type": "check"})
		s.wantMD5s("check", s.Src+"/")
	})
	t.Run("within a store", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, ossimport.Tool, false)
		s.addLargeFiles()
		s.run(exitcode.OK, nil, smallParts...)
		s.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPut && r.Header.Get("X-Oss-Copy-Source") == "" && r.ContentLength > 100 {
				t.Errorf("%s was uploaded, want a server-side copy", r.URL.Path)
			}
			return false
		})
		run := func(id string) {
			s.run(exitcode.OK, values{
				"jobName": id, "destPrefix": "new/", "srcType": "oss", "srcDomain": s.job["destDomain"], "srcBucket": "archive",
				"srcPrefix": "old/", "srcAccessKey": s.job["destAccessKey"], "srcSecretKey": s.job["destSecretKey"],
			}, "--set", "record_md5=true")
			s.wantMD5s(id, "old/")
		}
		run("copies")

		// A job that finds old copies reads them only in its first pass.
		for prefix, age := range map[string]time.Duration{"old/": 2 * time.Hour, "new/": time.Hour} {
			objects, _ := s.bucket.List(prefix, "", 100)
			for _, o := range objects {
				older := *o
				older.Modified = o.Modified.Add(-age)
				must(t, s.bucket.Put(&older, nil))
			}
		}
		run("skips")
		s.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/parts") {
				t.Errorf("the second pass read %s, want no read", r.URL.Path)
			}
			return false
		})
		run("skips")
	})
}
