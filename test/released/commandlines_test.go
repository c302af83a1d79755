//go:build integration

package released

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestReleasedCommandLines runs each of commandLines through the current program and the latest release,
// and nightly through every release that has it. The results must be equal, except where the table
// gives a reason why they differ.
func TestReleasedCommandLines(t *testing.T) {
	busy.Parallel(t)
	s3 := servers.StartVersityGW(t)
	for _, c := range commandLines {
		t.Run(c.name, func(t *testing.T) {
			busy.Parallel(t)
			got := c.run(t, today, s3)
			if code := got.Codes[len(got.Codes)-1]; code != c.code {
				t.Errorf("%q exited with %d, want %d", c.steps, code, c.code)
			}
			if names := slices.Sorted(maps.Keys(got.Files)); c.files != nil && !slices.Equal(names, c.files) {
				t.Errorf("%q wrote %q, want %q", c.steps, names, c.files)
			}
			if !slices.Equal(got.Removed, c.removed) {
				t.Errorf("%q removed the input files %q, want %q", c.steps, got.Removed, c.removed)
			}
			for _, release := range c.releases(t) {
				version := release.Version
				program, err := binary.Released(release.Commit)
				if err != nil {
					t.Fatal(err)
				}
				diff := gocmp.Diff(c.run(t, program, s3), got)
				switch reason := c.differs[version]; {
				case diff != "" && reason == "":
					t.Errorf("%q has another result than in %s (-released +current):\n%s", c.steps, version, diff)
				case diff == "" && reason != "":
					t.Errorf("%q has the same result as in %s, want a difference: %s", c.steps, version, reason)
				}
			}
		})
	}
}

// commandLine is one use of the program, in a directory that holds inputFiles.
type commandLine struct {
	name string
	// steps holds the arguments of consecutive imports. BUCKET stands for a new S3 bucket, and
	// RECORD for the ID of the only destination that the local record protects.
	steps [][]string
	// commands is set if each step begins with the name of its command, which replaces import.
	commands bool
	// since is the version of the first release that has the command line. Empty means all releases.
	since string
	// between holds the files to write after the first step. An empty content removes the file.
	between map[string]string
	stdin   string            // the standard input of every step
	stdout  bool              // also compare the standard output of the last step
	modes   bool              // also compare file modes
	code    int               // the exit code of the current program in the last step
	files   []string          // the sorted files that the current program writes; nil is not checked
	removed []string          // the sorted input files that the current program removes
	differs map[string]string // the reason for a different result, by release version
}

// releases returns the releases with which the command line is compared.
func (c *commandLine) releases(t *testing.T) []binary.Release {
	t.Helper()
	first := slices.IndexFunc(binary.Releases, func(r binary.Release) bool { return c.since == "" || r.Version == c.since })
	if first < 0 {
		t.Fatalf("no release has the version %s", c.since)
	}
	return runnableSince(first)
}

// runnableSince returns the releases from index first on whose programs this suite runs. Only the nightly
// suite runs more than the latest, because each takes minutes to build.
func runnableSince(first int) []binary.Release {
	if !needs.Nightly {
		first = len(binary.Releases) - 1
	}
	return binary.Releases[first:]
}

// commandResult is what a commandLine leaves behind.
type commandResult struct {
	Codes  []int
	Stdout string
	Files  map[string]string // the content of each new file or object, by path
	// Removed holds the sorted input files that the commands have removed.
	Removed []string
}

// deletableAge is an age at which a file may be deleted. A pass spares files that were written less
// than 200 ms before it began.
const deletableAge = time.Second

// deleting matches the steps that may delete files.
var deleting = regexp.MustCompile(`delete|^(sync|migrate|rm|purge) `)

// startupRace is the error with which 0.4.0 sometimes fails on a busy machine, when its leader starts
// the first pass before the command does. The command line is then run again from the start.
const startupRace = "not allowed in the job's state: it is running"

func (c *commandLine) run(t *testing.T, program string, s3 *servers.S3Server) commandResult {
	t.Helper()
	dir, bucket := t.TempDir(), ""
	writeInput(t, dir, inputFiles, time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))
	p := &Program{Path: program, Dir: dir, Env: []string{
		"HOME=" + t.TempDir(), "XDG_STATE_HOME=" + t.TempDir(), "XDG_CONFIG_HOME=",
	}}
	for _, side := range []string{"SRC", "DST"} {
		p.Env = append(p.Env, "BRIGADE_"+side+"_ACCESS_KEY="+s3.AccessKey, "BRIGADE_"+side+"_SECRET_KEY="+s3.SecretKey)
	}
	result := commandResult{Files: map[string]string{}}
	lastWrite := time.Now()
	for i, step := range c.steps {
		var args []string
		if !c.commands {
			args = append(args, "import")
		}
		for _, arg := range step {
			if prefix, ok := strings.CutPrefix(arg, "BUCKET/"); ok {
				if bucket == "" {
					bucket = s3.NewBucket(t)
				}
				arg = "s3://" + bucket + "/" + prefix + "?" + url.Values{"endpoint": {s3.URL}, "region": {s3.Region}}.Encode()
			}
			if arg == "RECORD" {
				arg = protectedID(t, p)
			}
			args = append(args, arg)
		}
		if deleting.MatchString(strings.Join(step, " ")) {
			<-time.After(time.Until(lastWrite.Add(deletableAge)))
		}
		cmd := p.Command(t.Context(), args...)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		if c.stdin != "" {
			cmd.Stdin = strings.NewReader(c.stdin)
		}
		stdout, err := cmd.Output()
		if cmd.ProcessState == nil {
			t.Fatalf("run %s: %v", program, err)
		}
		t.Logf("%s %q: %v\n%s", filepath.Base(program), args, cmd.ProcessState, stderr.String())
		if strings.Contains(program, binary.Releases[0].Commit) && strings.Contains(stderr.String(), startupRace) {
			return c.run(t, program, s3)
		}
		result.Codes = append(result.Codes, cmd.ProcessState.ExitCode())
		if c.stdout {
			result.Stdout = string(stdout)
		}
		if i == 0 {
			writeInput(t, dir, c.between, time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC))
		}
		lastWrite = time.Now()
	}
	for _, name := range slices.Sorted(maps.Keys(inputFiles)) {
		_, changed := c.between[name]
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil && !changed {
			result.Removed = append(result.Removed, name)
		}
	}
	c.readOutput(t, dir, "", result.Files)
	if bucket != "" {
		c.readOutput(t, filepath.Join(s3.Dir, bucket), "BUCKET/", result.Files)
	}
	return result
}

// protectedID returns the ID of the only destination that the local record protects.
func protectedID(t *testing.T, p *Program) string {
	t.Helper()
	var list client.DestinationList
	out, err := p.Run(0, "ctl", "destinations", "--local", "--json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	if err != nil || len(list.Destinations) != 1 {
		t.Fatalf("ctl destinations printed %s, %v; want one destination", out, err)
	}
	return list.Destinations[0].ID
}

func writeInput(t *testing.T, dir string, files map[string]string, mtime time.Time) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if content == "" {
			err = cmp.Or(err, os.Remove(path))
		} else {
			err = cmp.Or(err, os.WriteFile(path, []byte(content), 0o700), os.Chtimes(path, mtime, mtime))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// readOutput adds the files below dir to files, except for the input and versitygw's own files.
func (c *commandLine) readOutput(t *testing.T, dir, prefix string, files map[string]string) {
	t.Helper()
	root := os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "src" || name == "in" || name == ".sgwtmp":
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		content, readErr := fs.ReadFile(root, name)
		info, statErr := d.Info()
		if c.modes && statErr == nil {
			content = fmt.Appendf(content, " %v", info.Mode())
		}
		files[prefix+name] = string(content)
		return cmp.Or(readErr, statErr)
	})
	if err != nil {
		t.Fatal(err)
	}
}
