//go:build integration

package install_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	transcriptFile = "testdata/first-hour.txt"
	transcriptHead = `# The first hour with Brigade, at an S3 server on the same machine. A test plays it again and compares the words.
# Recorded by: go test -tags integration,nightly ./test/install -run TestPackages/first_hour -record
`
)

var record = flag.Bool("record", false, "rewrite "+transcriptFile+" or deploy/kubernetes.yaml")

// firstHour does with an archive what a newcomer does, and holds the recorded transcript to what the program says.
func firstHour(t *testing.T, archive string) {
	s3 := servers.StartVersityGW(t)
	s := newShell(t)
	if err := os.Mkdir(filepath.Join(s3.Dir, "archive"), 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range 200 {
		s.write(fmt.Sprintf("photos/%03d.jpg", i), strings.Repeat("x", 20_000))
	}
	run(t, s.dir, "cp", archive, ".")
	name := strings.TrimSuffix(filepath.Base(archive), ".tar.gz")
	s.run(0, "tar -xzf "+name+".tar.gz")
	s.export("PATH=$PWD/" + name + ":$PATH")
	s.run(0, "brigade version")
	s.export("S3=" + s3.URL)
	firstCopy(s, s3)
	firstCluster(s)

	if *record {
		if err := os.WriteFile(transcriptFile, []byte(transcriptHead+s.transcript()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(transcriptFile)
	if err != nil {
		t.Fatal(err)
	}
	// A busy machine may add lines, of progress or of what held a job back.
	said := wording(s.transcript())
	for _, line := range wording(string(recorded)) {
		for len(said) > 0 && said[0] != line {
			said = said[1:]
		}
		if len(said) == 0 {
			t.Fatalf("%s has a line that is no longer printed: %q; if the output below is right, run the test with -record\n%s", transcriptFile, line, s.transcript())
		}
		said = said[1:]
	}
}

// firstCopy gets keys and bucket wrong, then copies, with an interruption.
func firstCopy(s *shell, s3 *servers.S3Server) {
	const copyPhotos = `brigade copy photos/ "s3://archive/photos/?endpoint=$S3"`
	s.run(1, copyPhotos)
	s.env = append(s.env, "KEY="+s3.AccessKey, "SECRET="+s3.SecretKey)
	s.export("BRIGADE_DST_ACCESS_KEY=$KEY BRIGADE_DST_SECRET_KEY=wrong")
	s.run(1, copyPhotos)
	s.export("BRIGADE_DST_SECRET_KEY=$SECRET")
	s.run(1, strings.Replace(copyPhotos, "archive", "archiv", 1))
	s.interrupt(copyPhotos+" --bandwidth 100k", func() bool {
		arrived, _ := os.ReadDir(filepath.Join(s3.Dir, "archive", "photos"))
		return len(arrived) >= 10
	})
	s.run(0, copyPhotos)
	s.run(0, strings.Replace(copyPhotos, "copy", "check", 1))
}

// firstCluster has three nodes do a job, and removes one that died.
func firstCluster(s *shell) {
	const machines = "brigade ctl status --machine"
	port := func() int {
		p, err := ports.Reserve()
		if err != nil {
			s.t.Fatal(err)
		}
		return p
	}
	s.run(0, "brigade keygen cluster.key")
	s.export("BRIGADE_CLUSTER_KEY_FILE=cluster.key BRIGADE_BIND=127.0.0.1 BRIGADE_HTTP=127.0.0.1:0 BRIGADE_DATA=n1")
	var last *os.Process
	join := ""
	for _, name := range []string{"n1", "n2", "n3"} {
		gossip := port()
		last = s.background(fmt.Sprintf("brigade node start --name %[1]s --data %[1]s --peer-port %d --gossip-port %d%s 2>%[1]s.log", name, port(), gossip, join))
		if join == "" {
			join = fmt.Sprintf(" --join 127.0.0.1:%d", gossip)
			s.await(machines, ` leader `)
		}
	}
	// A node that is slow to answer is suspect for a moment, so what is shown is the very answer that was waited for.
	// During a stall, a node may also lack the state for the column BUSY, or see no quorum.
	showMachines := func(third string) {
		pattern := `^NODE .*\n(n[12] +\S+ +alive +(leader|voter|nonvoter) +\d.*\n){2}n3 +\S+ +` + third + ` .*\n` +
			`failure tolerance: \d \(healthy voters: \d of \d\)\n(\nrecent warnings:\n(  .*\n)+)?$`
		s.show(machines, s.await(machines, pattern), 0)
	}
	s.await(machines, `(?s)( alive +(leader|voter) .*){3}`)
	showMachines("alive +(leader|voter)")
	s.run(0, `brigade ctl add photos/ "s3://archive/again/?endpoint=$S3" --id photos`)
	s.run(0, "brigade ctl status photos --watch")
	s.run(0, "brigade ctl report photos")
	if err := last.Kill(); err != nil {
		s.t.Fatal(err)
	}
	s.show("kill -9 %3", "", 0)
	showMachines("dead")
	s.runOnceItWorks("brigade node rm n3")
	showMachines("left")
}

var (
	// passing are lines that depend on the moment.
	passing = regexp.MustCompile(`^(#|recent warnings:|  n\d, \w+ ago|  and \d+ more; |bottleneck|photos is (pending|running)|\d+ of \d+ objects)| objects/s`)
	varying = regexp.MustCompile(`\[request \w+\]|/\S*/\.local/|\b(leader|voter|nonvoter|amd64|arm64)\b|^resuming pass.*|\b[0-9a-f]{12,}\b|\d+[smh] ago|\d[\d.,]*( ?[kMGT]?B\b)?|─+`)
)

// wording returns the lines of a transcript without what differs between two runs.
func wording(transcript string) (lines []string) {
	for line := range strings.Lines(transcript) {
		if words := strings.Fields(varying.ReplaceAllString(line, "…")); len(words) > 0 && !passing.MatchString(line) {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}
