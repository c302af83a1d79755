//go:build integration && linux

package stories_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

const nightLength = 11 * time.Second

var weeksLength = flag.Duration("weeks", defaultWeeks, "how long the command weeks waits")

// nodeStories run on a node. Those outside testdata/cluster run with local commands as well.
var nodeStories = []string{
	"testdata/accident-renamed-source.txtar",
	"testdata/editing-one-of-two-remotes.txtar",
	"testdata/accident-forgotten-job.txtar",
	"testdata/archiving-old-projects.txtar",
	"testdata/emptying-an-inbox.txtar",
	"testdata/accident-missing-disk.txtar",
	"testdata/draining-a-spool.txtar",
	"testdata/freeing-a-full-disk.txtar",
	"testdata/migrating-a-backup.txtar",
	"testdata/rotating-dumps.txtar",
	"testdata/accident-dated-feed.txtar",
	"testdata/accident-linked-archive.txtar",
	"testdata/accident-migrating-a-linked-archive.txtar",
	"testdata/cluster/accident-unfinished-neighbor.txtar",
	"testdata/feeding-under-dated-ids.txtar",
	"testdata/relocating-an-archive.txtar",
	"testdata/accident-linked-feed.txtar",
	"testdata/accident-linked-archive-of-0.9.0.txtar",
	"testdata/cluster/accident-neighbor-of-0.9.0.txtar",
	"testdata/cluster/reorganizing-a-shared-site.txtar",
	"testdata/cluster/sharing-a-site.txtar",
}

// currentProgram is the absolute path of the program under test.
var currentProgram string

func TestMain(m *testing.M) {
	binary.Main(func(program, _ string) (code int, err error) {
		currentProgram, err = filepath.Abs(program)
		if err != nil {
			return 1, err
		}
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		// The stories mostly sleep, so they all run at once.
		if err := flag.Set("test.parallel", "100"); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

func TestStories(t *testing.T) {
	needs.Tool(t, "rclone", "rclone")
	needs.Tool(t, "rsync", "rsync")
	shared := []*servers.S3Server{servers.StartMinIO(t), servers.StartMinIO(t)}

	t.Run("local", func(t *testing.T) {
		t.Parallel()
		params := newParams(shared, func(s *story) host { return localHost{s} })
		params.Dir, params.Condition = "testdata", nodeCondition(false)
		testscript.Run(t, params)
	})
	t.Run("node", func(t *testing.T) {
		t.Parallel()
		params := newParams(shared, newNodeHost)
		params.Files, params.Condition = nodeStories, nodeCondition(true)
		testscript.Run(t, params)
	})
}

func nodeCondition(onNode bool) func(string) (bool, error) {
	return func(name string) (bool, error) {
		if name != "node" {
			return false, fmt.Errorf("unknown condition %q", name)
		}
		return onNode, nil
	}
}

func newParams(shared []*servers.S3Server, newHost func(*story) host) testscript.Params {
	return testscript.Params{
		Setup: func(env *testscript.Env) error { return setUpStory(env, shared, newHost) },
		Cmds: map[string]scriptCommand{
			"cron":           command(4, (*story).cron),
			"run":            negatable(1, runAfter(0)),
			"night":          negatable(1, runAfter(nightLength)),
			"weeks":          negatable(1, runAfter(*weeksLength)),
			"restart":        command(1, (*story).restart),
			"finish":         negatable(1, (*story).finish),
			"code":           command(1, (*story).code),
			"crash":          command(2, (*story).crash),
			"advice":         command(2, (*story).advice),
			"install":        command(1, (*story).install),
			"write":          command(1, (*story).write),
			"delete":         command(1, (*story).delete),
			"download":       command(2, (*story).download),
			"holds":          command(2, (*story).holds),
			"await":          negatable(1, (*story).await),
			"remote":         command(1, (*story).addRemotes),
			"new-address":    command(1, (*story).newAddress),
			"second-address": command(1, (*story).secondAddress),
			"new-key":        command(1, (*story).newKey),
			"repoint":        command(2, (*story).repoint),
			"disk":           command(1, (*story).mountDisk),
			"leave-free":     command(2, (*story).leaveFree),
			"needs-root":     command(0, (*story).needsRoot),
		},
	}
}

type scriptCommand = func(ts *testscript.TestScript, negated bool, args []string)

// negatable turns a method of story into a command that accepts "!".
func negatable(minArgs int, method func(*story, bool, []string)) scriptCommand {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if len(args) < minArgs {
			ts.Fatalf("got %d arguments, want at least %d", len(args), minArgs)
		}
		s := ts.Value(storyKey{}).(*story)
		s.TestScript = ts
		method(s, negated, args)
	}
}

// command turns a method of story into a command that rejects "!".
func command(minArgs int, method func(*story, []string)) scriptCommand {
	return negatable(minArgs, func(s *story, negated bool, args []string) {
		if negated {
			s.Fatalf("this command does not support !")
		}
		method(s, args)
	})
}
