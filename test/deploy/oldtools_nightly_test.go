//go:build integration && nightly && linux

package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// oldScript returns a function that runs one of deploy/oldtools on a machine, and returns its
// output.
func (s *site) oldScript(t *testing.T, shell, name string) func(m *machine, words ...string) string {
	script, err := filepath.Abs(filepath.Join("..", "..", "deploy", "oldtools", name))
	if err != nil {
		t.Fatal(err)
	}
	return func(m *machine, words ...string) string {
		t.Helper()
		return m.must(t, append([]string{"env", "BRIGADE=" + program, "OSS_IMPORT_HOME=" + s.dir, shell, script}, words...)...)
	}
}

// writeJob writes a job that copies one file to a shared directory, and returns the path of the
// copy.
func (s *site) writeJob(t *testing.T) (file, copied string) {
	if err := os.Mkdir(filepath.Join(s.dir, "src"), 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(s.dir, "src", "a"), "content")
	file = filepath.Join(s.dir, "conf", "job.cfg")
	write(t, file, "jobName=photos\nsrcType=local\nsrcPrefix="+s.dir+"/src/\ndestType=nas\ndestMountDir="+s.dir+"/dst/\n")
	return file, filepath.Join(s.dir, "dst", "a")
}

// TestOssimportDistributedProcedure follows the steps on the page "Distributed deployment" of
// Alibaba Cloud's ossimport manual, and repeats them once the service has stopped.
func TestOssimportDistributedProcedure(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 2)
	master, console := s.machines[0], s.oldScript(t, "bash", "console.sh")
	// 1. Edit the job and the list of workers. A directory is in the way of the first copy.
	s.list(t, s.machines...)
	file, copied := s.writeJob(t)
	if err := os.MkdirAll(filepath.Join(copied, "in the way"), 0o755); err != nil {
		t.Fatal(err)
	}
	// 2. Deploy the service.
	console(master, "deploy", "--accept-new")
	reaches := func(state string) {
		eventually(t, "the job's state is "+state, func() bool { return strings.Contains(console(master, "stat"), "JobState:"+state) })
	}
	for _, first := range []bool{true, false} {
		// 3. Remove an earlier job of the same name.
		output.Contains(t, "clean", console(master, "clean", "photos"), "Clean job:photos completed.")
		// 4. Submit the job.
		output.Contains(t, "submit", console(master, "submit", file), "success!")
		// 5. Start the service.
		console(master, "start")
		eventually(t, "both nodes run", func() bool { return master.alive(t) == 2 })
		if first {
			// 6. Watch the job, and 7. retry its failed tasks.
			reaches("Failed")
			if err := os.RemoveAll(copied); err != nil {
				t.Fatal(err)
			}
			output.Contains(t, "retry", console(master, "retry", "photos"), "Retry has been submitted.")
		}
		reaches("Succeed")
		output.Contains(t, "the copy", read(t, copied), "content")
		// 8. Stop the service.
		console(master, "stop")
		if n := master.alive(t) + s.machines[1].alive(t); n != 0 {
			t.Errorf("%d nodes are alive after stop, want 0", n)
		}
		if err := os.Remove(copied); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOsstransferMachinesProcedure follows the section on several machines in the readme of
// osstransfer (https://github.com/Erician/s3transfer). Here the nodes get their key from brigade
// deploy, instead of a copy of the directory.
func TestOsstransferMachinesProcedure(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 2)
	first, ts := s.machines[0], s.oldScript(t, "python3", "ts.py")
	// 1. List the machines, and 2. start the system on each.
	list, hosts := filepath.Join(s.dir, "conf", "machines_ip.cfg"), ""
	for _, m := range s.machines {
		hosts += fmt.Sprintf("%s:%d\n", m.Address(), m.port)
		ts(m, "start")
	}
	write(t, list, hosts)
	s.deploy(t, 0, "--hosts", list)
	eventually(t, "both machines are listed", func() bool { return strings.Count(ts(first, "status", "--machine"), "s3transfer is ok") == 2 })
	other := s.machines[1].Address()
	output.Contains(t, "status --ip", ts(first, "status", "--ip="+other), other)
	// 3. Add a job on the first machine.
	file, copied := s.writeJob(t)
	ts(first, "add", file)
	eventually(t, "the job is done", func() bool { return strings.Contains(ts(first, "status"), "photos\tdone") })
	output.Contains(t, "the copy", read(t, copied), "content")
}
