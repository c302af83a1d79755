//go:build integration

package e2e_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

// tutorialS3Address is the address of the S3 server in the tutorial. The test substitutes a free port.
const tutorialS3Address = "127.0.0.1:7070"

// tutorialDeleteAge is an age at which sync no longer protects an object as recently written. It
// allows for the server reporting both its clock and the object's time in whole seconds.
const tutorialDeleteAge = 3 * time.Second

// tutorialBlock is a shell block of the tutorial and the sample output that follows it, if any.
type tutorialBlock struct{ script, output string }

// readTutorial returns the shell blocks of a page under docs.
func readTutorial(t *testing.T, page string) []tutorialBlock {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	var blocks []tutorialBlock
	for _, m := range regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		switch {
		case m[1] == "sh":
			blocks = append(blocks, tutorialBlock{script: m[2]})
		case m[1] == "text" && len(blocks) > 0:
			blocks[len(blocks)-1].output += m[2]
		default:
			t.Fatalf("%s has a block of type %q, want sh, or text after sh", page, m[1])
		}
	}
	return blocks
}

// TestTutorial runs the commands of the tutorial in one shell, as a reader would, and checks the
// exit codes, output and files that the page promises. Both languages must have identical blocks,
// so one run covers both.
func TestTutorial(t *testing.T) {
	busy.Parallel(t)
	blocks := readTutorial(t, "getting-started.md")
	if zh := readTutorial(t, "zh/getting-started.md"); !slices.Equal(zh, blocks) {
		t.Fatalf("the Chinese tutorial has the blocks\n%q\nwant those of the English one\n%q", zh, blocks)
	}
	sh := startTutorialShell(t)
	steps := tutorialSteps(t, sh)
	if len(blocks) != 1+len(steps) {
		t.Fatalf("the tutorial has %d shell blocks, want the installation and %d steps", len(blocks), len(steps))
	}
	checkTutorialInstallation(t, blocks[0].script)

	for i, step := range steps {
		block := blocks[i+1]
		if !strings.Contains(block.script, step.command) {
			t.Fatalf("step %d does not contain %q:\n%s", i+1, step.command, block.script)
		}
		script := block.script
		if block.output != "" {
			script = onTerminal + script + "unset -f brigade\n"
		}
		code, output := sh.run(t, script, step.during)
		if code != step.code {
			t.Fatalf("%s\nexit code %d, want %d; output:\n%s", block.script, code, step.code, output)
		}
		if !endsWithSample(output, block.output) {
			t.Errorf("%s\nprinted\n%s\nwant it to end with\n%s", block.script, output, block.output)
		}
		if step.after != nil {
			step.after(output)
		}
	}
}

// tutorialStep describes what the reader does and sees for one shell block.
type tutorialStep struct {
	command string              // text that identifies the block
	code    int                 // exit code of the block's last failing command, or 0
	during  func()              // runs while the block is running; may be nil
	after   func(output string) // runs when the block has finished; may be nil
}

// tutorialSteps returns a step for each block after the installation.
func tutorialSteps(t *testing.T, sh *tutorialShell) []tutorialStep {
	t.Helper()
	dir := filepath.Join(sh.home, "brigade-tutorial")
	photos := func(path string) []string {
		files, _ := filepath.Glob(filepath.Join(dir, path, "20*", "*.jpg"))
		return files
	}
	wantCopies := func(path string, want int) func(string) {
		return func(string) {
			checkTutorialCopies(t, photos(path), filepath.Join(dir, "photos"), want)
		}
	}
	return []tutorialStep{
		{command: "versitygw", after: func(string) { sh.waitFor(t, "the S3 server", sh.serverListens) }},
		{command: "BUCKET="},
		{command: "--dry-run", after: wantCopies("s3/photos", 0)},
		{command: "--bandwidth", code: 130, during: func() {
			sh.waitFor(t, "the first object", func() bool { return len(photos("s3/photos")) > 0 })
			sh.interrupt(t)
		}},
		{command: "brigade copy", after: func(output string) {
			wantCopies("s3/photos", 200)(output)
			if !regexp.MustCompile(`copied +200 `).MatchString(output) {
				t.Errorf("the resumed copy printed\n%s\nwant the totals of both runs", output)
			}
		}},
		{command: "new.jpg", after: wantCopies("s3/photos", 201)},
		{command: "conv=notrunc"},
		{command: "brigade check", code: 4},
		{command: "--repair", after: wantCopies("s3/photos", 201)},
		{command: "brigade check", after: func(string) {
			sh.waitFor(t, "the new photo to be old enough to delete", func() bool {
				info, err := os.Stat(filepath.Join(dir, "s3/photos/2026/new.jpg"))
				return err == nil && time.Since(info.ModTime()) > tutorialDeleteAge
			})
		}},
		{command: "brigade sync", after: wantCopies("s3/photos", 200)},
		{command: "archive.yaml", after: wantCopies("s3/archive", 100)},
		{command: "node start", after: func(string) {
			sh.waitFor(t, "the node", func() bool {
				code, _ := sh.run(t, "brigade ctl status", nil)
				return code == 0
			})
		}},
		{command: "ctl add", after: wantCopies("downloaded", 200)},
		{command: "verify-report"},
		{command: "ctl open", after: func(output string) {
			if !strings.Contains(output, "http://127.0.0.1:") {
				t.Errorf("ctl open printed %q, want a link to the node", output)
			}
		}},
		{command: "rm -r", after: func(string) {
			if left, err := os.ReadDir(sh.home); err != nil || len(left) > 0 {
				t.Errorf("the home directory contains %v after the cleanup (error: %v), want nothing", left, err)
			}
		}},
	}
}

// checkTutorialInstallation checks that the tutorial installs the version of versitygw that the
// tests use. The test does not run the installation block.
func checkTutorialInstallation(t *testing.T, script string) {
	t.Helper()
	mod, err := os.ReadFile(filepath.Join("..", "tools", "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	version := regexp.MustCompile(`versity/versitygw (v\S+)`).FindSubmatch(mod)
	if version == nil || !strings.Contains(script, "/cmd/versitygw@"+string(version[1])+"\n") {
		t.Errorf("the tutorial installs\n%s\nwant the version in test/tools/go.mod: %q", script, version)
	}
}

// checkTutorialCopies checks the number of copies, and that each one equals its original.
func checkTutorialCopies(t *testing.T, copies []string, originals string, want int) {
	t.Helper()
	if len(copies) != want {
		t.Fatalf("found %d copies, want %d", len(copies), want)
	}
	for _, path := range copies {
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		original, err := os.ReadFile(filepath.Join(originals, filepath.Base(filepath.Dir(path)), filepath.Base(path)))
		if err != nil || !bytes.Equal(got, original) {
			t.Fatalf("%s differs from its original (error: %v)", path, err)
		}
	}
}

// onTerminal defines a shell function that runs brigade on a pseudoterminal.
const onTerminal = `brigade() { SHELL=$BASH script -qec "brigade ${*@Q}" /dev/null; }` + "\n"

// idsAndDurations also matches the offset of the damage, which depends on the random content.
var idsAndDurations = regexp.MustCompile(`(?m)import-[0-9a-f]{12}| in \d[\d.mµ]*s$|offset \d$`)

// endsWithSample reports whether a terminal's output ends with the sample, apart from job IDs and
// durations. In the sample, a line with only an ellipsis stands for any indented lines.
func endsWithSample(written, sample string) bool {
	screen := idsAndDurations.ReplaceAllString(output.Screen(written), "_")
	pattern := regexp.QuoteMeta(idsAndDurations.ReplaceAllString(sample, "_"))
	return regexp.MustCompile(strings.ReplaceAll(pattern, "  …\n", `(  .*\n)+`) + "$").MatchString(screen)
}

// tutorialShell is a bash process with an empty home directory, and with brigade and versitygw on
// its PATH.
type tutorialShell struct {
	home      string
	scratch   string // holds the programs, and the script and output of the current block
	s3Address string
	deadline  time.Time
	stdin     io.Writer
	codes     *bufio.Reader // yields one exit code per block
}

func startTutorialShell(t *testing.T) *tutorialShell {
	t.Helper()
	needs.Tool(t, "script", "bsdutils")
	bash := needs.Tool(t, "bash", "bash")
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	t.Cleanup(cancel)
	sh := &tutorialShell{home: diskDir(t), scratch: diskDir(t), s3Address: "127.0.0.1:" + tutorialPort(t)}
	sh.deadline, _ = ctx.Deadline()
	sh.install(t)

	cmd := exec.CommandContext(ctx, bash, "--norc")
	cmd.Dir = sh.home
	cmd.Env = append(binary.Environment(), "HOME="+sh.home, "PATH="+sh.scratch+":"+os.Getenv("PATH"),
		"BRIGADE_HTTP=127.0.0.1:"+tutorialPort(t), "BRIGADE_PEER_PORT="+tutorialPort(t), "BRIGADE_GOSSIP_PORT="+tutorialPort(t))
	// Killing the process group also stops the server and the node if the test fails early.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // The shell was killed, so Wait always returns an error.
	})
	sh.stdin, sh.codes = stdin, bufio.NewReader(stdout)
	return sh
}

func tutorialPort(t *testing.T) string {
	t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

// install links the two programs into the scratch directory.
func (sh *tutorialShell) install(t *testing.T) {
	t.Helper()
	for name, target := range map[string]string{"brigade": shared.binary, "versitygw": servers.FindVersityGW(t)} {
		target, err := filepath.Abs(target)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(target, filepath.Join(sh.scratch, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// run executes a block and returns the exit code of its last failing command, or 0, and its output.
// If during is not nil, the block must be a single command, which during may interrupt.
func (sh *tutorialShell) run(t *testing.T, script string, during func()) (code int, output string) {
	t.Helper()
	script = strings.ReplaceAll(script, tutorialS3Address, sh.s3Address)
	if during != nil {
		script = fmt.Sprintf("(echo $BASHPID > %q; exec %s)", filepath.Join(sh.scratch, "pid"), script)
	}
	scriptFile, outputFile := filepath.Join(sh.scratch, "script"), filepath.Join(sh.scratch, "output")
	if err := os.WriteFile(scriptFile, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	const command = "code=0; trap 'code=$?' ERR; source %q < /dev/null > %q 2>&1; echo $code\n"
	if _, err := fmt.Fprintf(sh.stdin, command, scriptFile, outputFile); err != nil {
		t.Fatal(err)
	}
	if during != nil {
		during()
	}
	_, scanErr := fmt.Fscanln(sh.codes, &code)
	text, err := os.ReadFile(outputFile)
	if scanErr != nil || err != nil {
		t.Fatalf("%s\ndid not finish: %v, %v; output:\n%s", script, scanErr, err, text)
	}
	return code, string(text)
}

// interrupt sends SIGINT to the running command, as Ctrl-C would.
func (sh *tutorialShell) interrupt(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(sh.scratch, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
}

func (sh *tutorialShell) serverListens() bool {
	var dialer net.Dialer
	conn, err := dialer.DialContext(context.Background(), "tcp", sh.s3Address)
	return err == nil && conn.Close() == nil
}

// waitFor polls until ready returns true, and fails the test at the shell's deadline.
func (sh *tutorialShell) waitFor(t *testing.T, name string, ready func() bool) {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !ready() {
		if now := <-tick.C; now.After(sh.deadline) {
			t.Fatalf("timed out waiting for %s", name)
		}
	}
}
