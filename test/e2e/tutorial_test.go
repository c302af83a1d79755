//go:build integration

package e2e_test

import (
	"bufio"
	"context"
	"crypto/md5"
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

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
)

// The ports of the demo's servers in the tutorial. The test substitutes free ones, as for the nodes.
const (
	tutorialS3Port   = "7070"
	tutorialSMTPPort = "7025"
)

// tutorialWait limits each wait for a server or the cluster.
const tutorialWait = 5 * time.Minute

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
// output and the copies that the page promises. Both languages must have identical blocks, so one
// run covers both. The test builds the programs itself instead of running the first block.
func TestTutorial(t *testing.T) {
	busy.Parallel(t)
	blocks := readTutorial(t, "getting-started.md")
	if zh := readTutorial(t, "zh/getting-started.md"); !slices.Equal(zh, blocks) {
		t.Fatalf("the Chinese tutorial has the blocks\n%q\nwant those of the English one\n%q", zh, blocks)
	}
	sh := startTutorialShell(t)
	steps := tutorialSteps(t, sh)
	if len(blocks) != 1+len(steps) || !strings.HasPrefix(blocks[0].script, "make tutorial") {
		t.Fatalf("the tutorial has the shell blocks %q, want the build and %d steps", blocks, len(steps))
	}
	for i, step := range steps {
		block := blocks[i+1]
		if !strings.Contains(block.script, step.command) {
			t.Fatalf("step %d does not contain %q:\n%s", i+1, step.command, block.script)
		}
		screen := sh.follow(t, block, step.repeat)
		if step.after != nil {
			step.after(screen)
		}
	}
}

// tutorialStep describes what the reader does and sees for one shell block.
type tutorialStep struct {
	command string              // text that identifies the block
	repeat  bool                // the block only reads, and the reader repeats it until it shows the sample
	after   func(screen string) // runs when the block has finished; may be nil
}

// tutorialSteps returns a step for each block after the build.
func tutorialSteps(t *testing.T, sh *tutorialShell) []tutorialStep {
	t.Helper()
	awaitWork := func(nodes ...string) func(string) {
		return func(string) {
			for _, node := range nodes {
				sh.follow(t, tutorialBlock{"brigade ctl status --machine\n", node + " … photos\n"}, true)
			}
		}
	}
	wantText := func(texts ...string) func(string) {
		return func(screen string) { output.Contains(t, "the output", screen, texts...) }
	}
	return []tutorialStep{
		{command: "demo -serve", after: func(string) { sh.awaitListener(t, tutorialSMTPPort) }},
		{command: "start_node 3"},
		{command: "status --machine", repeat: true},
		{command: "mail test", after: wantText("accepted by")},
		{command: "ctl add"},
		{command: "ctl status", repeat: true, after: awaitWork("n1", "n2", "n3")},
		{command: "start_node 4", after: awaitWork("n4")},
		{command: "node stop"},
		{command: "status --machine", repeat: true},
		{command: "ctl pause", after: wantText("photos is paused", "photos is running")},
		{command: "--watch", after: func(screen string) {
			sh.checkCopies(t, 2000)
			if strings.Contains(screen, "n2 (dead)") {
				t.Errorf("ctl status printed\n%s\nwant the stopped node not to be called dead", screen)
			}
		}},
		{command: "cat mail.txt", repeat: true, after: wantText("Subject: Test notification")},
		{command: "verify-report", after: wantText("it was copied", "photos.html is intact")},
		{command: "ctl open", after: wantText("http://127.0.0.1:7160/")},
		{command: "ctl run", after: func(string) { sh.checkCopies(t, 2001) }},
		{command: "rm -r", after: func(string) {
			if left, err := os.ReadDir(sh.home); err != nil || len(left) > 0 {
				t.Errorf("the home directory contains %v after the cleanup (error: %v), want nothing", left, err)
			}
		}},
	}
}

// onTerminal defines a shell function that runs brigade on a wide pseudoterminal.
const onTerminal = `brigade() { SHELL=$BASH script -qec "stty cols 200; brigade ${*@Q}" /dev/null; }` + "\n"

// tutorialVariation matches what differs between runs: spacing, the node that leads, and progress.
var tutorialVariation = regexp.MustCompile(` +(leader|voter) +| +\d+%, .* left +| +`)

// showsSample reports whether the sample's lines are on the screen, one after another. An ellipsis
// in the sample stands for any text within a line.
func showsSample(screen, sample string) bool {
	normalize := func(text string) string {
		return tutorialVariation.ReplaceAllStringFunc(text, func(match string) string {
			if strings.TrimSpace(match) == "" {
				return " "
			}
			return " _ "
		})
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(normalize(sample)), "…", ".*")
	return regexp.MustCompile("(?m)^" + pattern).MatchString(normalize(screen))
}

// tutorialShell is a bash process with an empty home directory, and with brigade and demo on its
// PATH.
type tutorialShell struct {
	home    string
	scratch string            // holds the programs, and the script and output of the current block
	ports   map[string]string // the free port for each port of the tutorial
	stdin   io.Writer
	codes   *bufio.Reader // yields one exit code per block
}

func startTutorialShell(t *testing.T) *tutorialShell {
	t.Helper()
	needs.Tool(t, "script", "bsdutils")
	bash := needs.Tool(t, "bash", "bash")
	sh := &tutorialShell{home: diskDir(t), scratch: diskDir(t)}
	sh.install(t)
	portVariables := sh.reservePorts(t)
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	t.Cleanup(cancel)

	cmd := exec.CommandContext(ctx, bash, "--norc")
	cmd.Dir = sh.home
	cmd.Env = slices.Concat(binary.Environment(), portVariables,
		[]string{"HOME=" + sh.home, "PATH=" + sh.scratch + ":" + os.Getenv("PATH")})
	// Killing the process group also stops the servers and the nodes if the test fails early.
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

// reservePorts chooses the free ports. It returns an environment variable for each, such as
// PORT_7160, because the tutorial computes the ports of a node from its number.
func (sh *tutorialShell) reservePorts(t *testing.T) (variables []string) {
	t.Helper()
	names := []string{tutorialS3Port, tutorialSMTPPort}
	for _, node := range []string{"1", "2", "3", "4"} {
		names = append(names, "7"+node+"60", "7"+node+"61", "7"+node+"62")
	}
	sh.ports = map[string]string{}
	for _, name := range names {
		port, err := ports.Reserve()
		if err != nil {
			t.Fatal(err)
		}
		sh.ports[name] = strconv.Itoa(port)
		variables = append(variables, "PORT_"+name+"="+sh.ports[name])
	}
	return variables
}

// install puts the two programs into the scratch directory.
func (sh *tutorialShell) install(t *testing.T) {
	t.Helper()
	program, err := filepath.Abs(shared.binary)
	if err == nil {
		err = os.Symlink(program, filepath.Join(sh.scratch, "brigade"))
	}
	if err == nil {
		_, err = binary.Build("tools/demo", filepath.Join(sh.scratch, "demo"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// follow runs a block, which must succeed and show its sample, and returns what the reader sees. With
// repeat, it runs the block until it does.
func (sh *tutorialShell) follow(t *testing.T, block tutorialBlock, repeat bool) string {
	t.Helper()
	script := block.script
	if block.output != "" {
		script = onTerminal + script + "unset -f brigade\n"
	}
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ; <-tick.C {
		code, screen := sh.run(t, script)
		if code == 0 && showsSample(screen, block.output) {
			return screen
		}
		if !repeat || time.Since(began) > tutorialWait {
			t.Fatalf("%s\nexited with %d and printed\n%s\nwant 0 and\n%s", block.script, code, screen, block.output)
		}
	}
}

// tutorialPort matches a port in a command of the tutorial, such as 7070 or 7${1}60.
var tutorialPort = regexp.MustCompile(`\b7(\d|\$\{1\})\d\d\b`)

// redrawing matches the escape sequences with which ctl status --watch redraws the screen.
var redrawing = regexp.MustCompile(`\x1b\[\d?[HJK]`)

// run executes a block. It returns the exit code of its last failing command, or 0, and its output
// with the tutorial's ports.
func (sh *tutorialShell) run(t *testing.T, script string) (code int, screen string) {
	t.Helper()
	script = tutorialPort.ReplaceAllString(script, "$$(printenv PORT_$0)")
	scriptFile, outputFile := filepath.Join(sh.scratch, "script"), filepath.Join(sh.scratch, "output")
	if err := os.WriteFile(scriptFile, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	// The servers keep the output of their block open, so each block gets a new file.
	const command = "code=0; trap 'code=$?' ERR; rm -f %[2]q; source %[1]q < /dev/null > %[2]q 2>&1; echo $code\n"
	if _, err := fmt.Fprintf(sh.stdin, command, scriptFile, outputFile); err != nil {
		t.Fatal(err)
	}
	_, scanErr := fmt.Fscanln(sh.codes, &code)
	text, err := os.ReadFile(outputFile)
	if scanErr != nil || err != nil {
		t.Fatalf("%s\ndid not finish: %v, %v; output:\n%s", script, scanErr, err, text)
	}
	screen = output.Screen(redrawing.ReplaceAllString(string(text), ""))
	for name, port := range sh.ports {
		screen = strings.ReplaceAll(screen, "127.0.0.1:"+port, "127.0.0.1:"+name)
	}
	return code, screen
}

// awaitListener waits until a server listens on a port of the tutorial.
func (sh *tutorialShell) awaitListener(t *testing.T, port string) {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ; <-tick.C {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", "127.0.0.1:"+sh.ports[port])
		if err == nil {
			conn.Close()
			return
		}
		if time.Since(began) > tutorialWait {
			t.Fatalf("no server listens on the tutorial's port %s: %v", port, err)
		}
	}
}

// checkCopies checks the number of objects in the bucket, and that each has the MD5 of its original.
func (sh *tutorialShell) checkCopies(t *testing.T, want int) {
	t.Helper()
	client := s3.New(s3.Options{
		BaseEndpoint: new("http://127.0.0.1:" + sh.ports[tutorialS3Port]), Region: "us-east-1", UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider("tutorial", "tutorial", ""),
	})
	copies := 0
	for pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: new("backup")}); pages.HasMorePages(); {
		page, err := pages.NextPage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, object := range page.Contents {
			key := aws.ToString(object.Key)
			original, err := os.ReadFile(filepath.Join(sh.home, "brigade-tutorial", key))
			if err != nil || aws.ToString(object.ETag) != fmt.Sprintf(`"%x"`, md5.Sum(original)) {
				t.Fatalf("the object %s differs from its original (error: %v)", key, err)
			}
			copies++
		}
	}
	if copies != want {
		t.Fatalf("the bucket has %d objects, want %d", copies, want)
	}
}
