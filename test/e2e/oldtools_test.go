//go:build integration

package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
)

// TestScriptsOfOldTools runs scripts as the manuals of ossimport and osstransfer have them, with the programs of deploy/oldtools in the place
// of theirs.
func TestScriptsOfOldTools(t *testing.T) {
	busy.Parallel(t)
	for name, script := range map[string]string{
		"ossimport": `
bash console.sh submit | grep 'success!'
bash console.sh start | grep 'Start import service completed.'
until bash console.sh stat > stat.log && grep -q JobState:Succeed stat.log; do if grep -E 'JobState:(Failed|Abort)' stat.log; then exit 3; fi; sleep 0.2; done
grep JobName:photos_2019 stat.log
grep ScanFinished:true stat.log
if bash console.sh submit 2> again.log; then exit 4; fi
grep 'please clean it first' again.log
sed s/dst/other/ conf/job.cfg > conf/other.cfg
if bash console.sh submit conf/other.cfg 2> again.log; then exit 4; fi
grep 'please clean it first' again.log
if bash console.sh submit conf/none.cfg 2> again.log; then exit 4; fi
grep 'Error: submit job:conf/none.cfg failed' again.log
bash console.sh retry > retry.log
if grep submitted retry.log; then exit 4; fi
bash console.sh retry photos_2019 | grep 'None failed tasks for job:photos_2019.'
bash console.sh clean photos_2019 | grep 'Clean job:photos_2019 completed.'
bash console.sh stat | grep 'no jobs is running or finished.'
bash console.sh stop | grep 'Stop import service completed.'`,
		"osstransfer": `
python3 ts.py start
python3 ts.py restart
python3 ts.py add conf/job.cfg
until python3 ts.py status --jobID=photos_2019 > stat.log && grep -q "photos_2019	done" stat.log; do if grep "	failed	" stat.log; then exit 3; fi; sleep 0.2; done
python3 ts.py set --max-worker-num=3
python3 ts.py status --machine | grep 's3transfer is ok'
python3 ts.py rm photos_2019
# One that runs, for it is allowed a fraction of its object in all the time that a test has.
head -c 8000000 /dev/zero > src/large
echo 'workerMaxThroughput(KB/s)=1' > conf/sys.properties
sed s/photos_2019/slow/ conf/job.cfg > conf/slow.cfg
python3 ts.py add conf/slow.cfg
until python3 ts.py status --jobID=slow | grep -q "slow	running"; do sleep 0.2; done
python3 ts.py rm slow
if python3 ts.py status | grep slow; then exit 4; fi
python3 ts.py stop`,
	} {
		t.Run(name, func(t *testing.T) {
			if strings.Contains(script, "python3") {
				needs.Tool(t, "python3", "python3")
			}
			busy.Parallel(t)
			home := t.TempDir()
			for _, file := range []string{"console.sh", "ts.py"} {
				text, err := os.ReadFile(filepath.Join("../../deploy/oldtools", file))
				if err != nil {
					t.Fatal(err)
				}
				writeOld(t, filepath.Join(home, file), string(text))
			}
			writeOld(t, filepath.Join(home, "src", "a.jpg"), "content")
			// The folder that nasimport copies to stands for OSS.
			writeOld(t, filepath.Join(home, "conf", "job.cfg"), "jobName=photos_2019\nsrcType=local\nsrcPrefix="+home+"/src/\ndestType=nas\ndestMountDir="+home+"/dst/\n")
			env := append(binary.Environment(), "BRIGADE="+shared.binary, "BRIGADE_DATA="+filepath.Join(home, "data"), "BRIGADE_HTTP=127.0.0.1:0",
				"BRIGADE_PEER_PORT=0", "BRIGADE_GOSSIP_PORT=0", "BRIGADE_PATHS="+home)
			run := func(script string) (string, error) {
				cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
				cmd.Dir, cmd.Env = home, env
				out, err := cmd.CombinedOutput()
				return string(out), err
			}
			stopped := false
			t.Cleanup(func() {
				if !stopped {
					out, err := run(`"$BRIGADE" node stop`)
					t.Logf("stop the node: %s, %v", out, err)
				}
			})
			if out, err := run(strings.TrimSpace(script)); err != nil {
				log, _ := os.ReadFile(filepath.Join(home, "data.logs", "start.log"))
				t.Fatalf("script failed: %v\n%s\nstart.log:\n%s", err, tail(out), tail(string(log)))
			}
			stopped = true
			if got, err := os.ReadFile(filepath.Join(home, "dst", "a.jpg")); err != nil || string(got) != "content" {
				t.Errorf(`ReadFile(a.jpg) = %q, %v; want "content"`, got, err)
			}
		})
	}
}

// TestOneClickScript runs import.sh where nobody can be asked.
func TestOneClickScript(t *testing.T) {
	busy.Parallel(t)
	home := t.TempDir()
	text, err := os.ReadFile("../../deploy/oldtools/import.sh")
	if err != nil {
		t.Fatal(err)
	}
	writeOld(t, filepath.Join(home, "import.sh"), string(text))
	writeOld(t, filepath.Join(home, "src", "a.jpg"), "content")
	writeOld(t, filepath.Join(home, "src", "taken"), "a file, where the destination has a folder")
	writeOld(t, filepath.Join(home, "dst", "taken", "b"), "")
	writeOld(t, filepath.Join(home, "conf", "local_job.cfg"), "jobName=local_test\nsrcType=local\nsrcPrefix="+home+"/src/\ndestType=nas\ndestMountDir="+home+"/dst/\n")
	run := func() (int, string) {
		cmd := exec.Command("sh", filepath.Join(home, "import.sh"), "--yes")
		cmd.Env = append(binary.Environment(), "BRIGADE="+shared.binary, "XDG_STATE_HOME="+filepath.Join(home, "state"))
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode(), string(out)
	}
	if code, out := run(); code != 3 || !strings.Contains(out, "1 object failed") {
		t.Errorf("exit code = %d, want 3 and \"1 object failed\"; output:\n%s", code, tail(out))
	}
	if err := os.RemoveAll(filepath.Join(home, "dst", "taken")); err != nil {
		t.Fatal(err)
	}
	if code, out := run(); code != 0 || !strings.Contains(out, "every object is accounted for") {
		t.Errorf("run again: exit %d\n%s", code, tail(out))
	}
}

func writeOld(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
