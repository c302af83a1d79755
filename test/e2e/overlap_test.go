//go:build integration

package e2e_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
)

// A job must not change its source when a bind mount hides that both sides overlap.
func TestOverlapThroughBindMount(t *testing.T) {
	busy.Parallel(t)
	for name, tc := range map[string]struct {
		mount, at string // data/backup is mounted at dst unless these are set
		args      string
		refused   bool
		advice    string
	}{
		"destination inside":  {args: "import data dst", refused: true},
		"source inside":       {args: "import dst data", refused: true},
		"dry run":             {args: "import data dst --dry-run", refused: true},
		"missing destination": {args: "import data dst/new", refused: true},
		"backup directory": {
			at: "dst/old", args: "import data dst --set backup_dir=old/ --exclude /old", refused: true,
		},
		"trash": {
			at: "dst/old", args: "import data dst --delete --set delete.trash=old/ --exclude /old", refused: true,
		},
		"excluded only under the source's name": {
			at: "dst/sub", args: "import data dst --exclude /backup", refused: true, advice: `exclude "/sub"`,
		},
		"excluded as advised":         {at: "dst/sub", args: "import data dst --exclude /sub"},
		"no key leads to the mount":   {at: "dst/old", args: "import data dst --exclude /backup"},
		"excluded at the source":      {args: "import data dst --exclude backup"},
		"excluded at the destination": {at: "dst/old", args: "import data dst --exclude /old"},
		"separate directories":        {mount: "data", args: "import data/backup dst/other"},
	} {
		t.Run(name, func(t *testing.T) {
			busy.Parallel(t)
			needs.Mounts(t)
			root := t.TempDir()
			for _, file := range []string{"data/f", "data/backup/f", "data/sub/f", "dst/old/f", "dst/sub/f"} {
				if err := os.MkdirAll(filepath.Dir(filepath.Join(root, file)), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(root, file), []byte(file), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			before := holdings(t, root)
			args := append(strings.Fields(tc.args), "--yes")
			args[1], args[2] = filepath.Join(root, args[1]), filepath.Join(root, args[2])
			mount, at := filepath.Join(root, cmp.Or(tc.mount, "data/backup")), filepath.Join(root, cmp.Or(tc.at, "dst"))
			r := command{}.seeing(mount, at).run(t, args...)
			if !tc.refused {
				r.want(t, 0)
				if got, err := os.ReadFile(filepath.Join(root, "data/backup/f")); tc.at != "" && string(got) != "data/backup/f" {
					t.Errorf("after brigade %s, data/backup/f has %q, %v; want it unchanged", tc.args, got, err)
				}
				return
			}
			r.want(t, 2)
			if !strings.Contains(r.Stderr, "mounts of the same files") {
				t.Errorf("brigade %s printed %q, want it to name the mounts", tc.args, r.Stderr)
			}
			if !strings.Contains(r.Stderr, tc.advice) {
				t.Errorf("brigade %s printed %q, want the advice %s", tc.args, r.Stderr, tc.advice)
			}
			same(t, holdings(t, root), before)
		})
	}
}
