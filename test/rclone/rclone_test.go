//go:build integration

// Package rclone_test runs the command lines of the page "Coming from rclone" with both rclone and
// Brigade, and compares the results. BRIGADE_RCLONE selects the rclone binary.
package rclone_test

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/output"
)

const page = "../../docs/guides/from-rclone.md"

var brigadePath string

func TestMain(m *testing.M) {
	binary.Main(func(program, _ string) (int, error) {
		brigadePath = program
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

// row is a command line of rclone or aws-cli, and its equivalent.
type row struct{ Theirs, Ours string }

var tableRow = regexp.MustCompile("(?m)^\\| `((?:rclone|aws) [^`]+)` \\| `(brigade [^`]+)` \\|")

func readRows(t *testing.T, page string) (rows []row) {
	t.Helper()
	text, err := os.ReadFile(page)
	must(t, err)
	for _, m := range tableRow.FindAllStringSubmatch(string(text), -1) {
		rows = append(rows, row{m[1], m[2]})
	}
	if len(rows) < 30 {
		t.Fatalf("%s has %d command lines, want at least 30", page, len(rows))
	}
	return rows
}

func TestChinesePageHasTheSameCommandLines(t *testing.T) {
	if diff := cmp.Diff(readRows(t, page), readRows(t, "../../docs/zh/guides/from-rclone.md")); diff != "" {
		t.Errorf("the pages have different command lines (-English +Chinese):\n%s", diff)
	}
}

// A checker runs a row with one trial for each program.
type checker interface {
	check(t *testing.T, r row, rclone, brigade *trial)
}

// transfer describes a command line that changes a destination. Its file names prove that the line
// does something, and that its flags make a difference.
type transfer struct {
	changes string // base names of files that must be written or deleted, separated by spaces
	keeps   string // base names of files that differ between the two sides, but must be left alone
	// exceedsLimit is set if Brigade must first refuse to delete, and print the command that does.
	exceedsLimit bool
	// prepare changes the starting tree. It may be nil.
	prepare func(*trial)
}

func (c transfer) check(t *testing.T, r row, rclone, brigade *trial) {
	if c.prepare != nil {
		c.prepare(rclone)
		c.prepare(brigade)
	}
	before := rclone.destinations()
	rclone.succeed(r.Theirs)
	if c.exceedsLimit {
		stdout, stderr, code := brigade.run(r.Ours)
		_, printed, found := strings.Cut(stdout, "run this command:\n")
		if _, kept := brigade.destinations()["backup/photos/removed.jpg"]; code != 3 || !found || !kept {
			t.Fatalf("%s exited with code %d, want 3, no deletions and a command to run:\n%s%s", r.Ours, code, stdout, stderr)
		}
		r.Ours = printed
	}
	brigade.succeed(r.Ours)
	after := rclone.destinations()
	if diff := cmp.Diff(after, brigade.destinations()); diff != "" {
		t.Errorf("%s and %s left different destinations (-rclone +Brigade):\n%s", r.Theirs, r.Ours, diff)
	}

	changed := changedNames(before, after)
	for name := range strings.FieldsSeq(c.changes) {
		if !changed[name] {
			t.Errorf("%s did not change %s; it changed %v", r.Theirs, name, changed)
		}
	}
	for name := range strings.FieldsSeq(c.keeps) {
		if !slices.ContainsFunc(startingTree(), func(f file) bool { return path.Base(f.key) == name && f.src != f.dst }) {
			t.Errorf("the starting tree has no file %s that differs between the two sides", name)
		}
		if changed[name] {
			t.Errorf("%s changed %s, want it left alone", r.Theirs, name)
		}
	}
}

// changedNames returns the base names of the objects that were created, overwritten or deleted.
func changedNames(before, after map[string]string) map[string]bool {
	changed := map[string]bool{}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)) {
		old, existed := before[key]
		if current, exists := after[key]; existed != exists || old != current {
			changed[path.Base(key)] = true
		}
	}
	return changed
}

// query describes a command line that only prints. Each program has a regular expression whose
// groups extract the results from its output.
type query struct {
	rclone, brigade string
	results         int
	differs         bool // the programs must exit with their codes for differences
	// prepare changes the starting tree. It may be nil.
	prepare func(*trial)
}

func (c query) check(t *testing.T, r row, rclone, brigade *trial) {
	results := func(tr *trial, line, pattern string, differsCode int) (found []string) {
		if c.prepare != nil {
			c.prepare(tr)
		}
		before := tr.destinations()
		stdout, stderr, code := tr.run(line)
		if c.differs && code != differsCode || !c.differs && code != 0 {
			t.Errorf("%s exited with the wrong code %d:\n%s%s", line, code, stdout, stderr)
		}
		for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(stdout+stderr, -1) {
			found = append(found, strings.ReplaceAll(strings.Join(m[1:], " "), ",", ""))
		}
		if len(found) != c.results {
			t.Errorf("%s printed the results %q, want %d:\n%s%s", line, found, c.results, stdout, stderr)
		}
		if changed := changedNames(before, tr.destinations()); len(changed) > 0 {
			t.Errorf("%s changed %v, want no changes", line, changed)
		}
		slices.Sort(found)
		return found
	}
	if diff := cmp.Diff(results(rclone, r.Theirs, c.rclone, 1), results(brigade, r.Ours, c.brigade, 4)); diff != "" {
		t.Errorf("%s and %s printed different results (-rclone +Brigade):\n%s", r.Theirs, r.Ours, diff)
	}
}

// addLink adds a symbolic link to the local source.
func addLink(tr *trial) {
	must(tr.t, os.Symlink("cover.jpg", filepath.Join(tr.dir, "photos", "link.jpg")))
}

// editKeepingTime changes a source file in a way that only a checksum reveals.
func editKeepingTime(tr *trial) {
	tr.write(tr.t, filepath.Join(tr.dir, "photos", "unchanged.html"), version{"SAME", 2 * day})
}

// corrupt damages an object on the server's disk. Its stored checksum still matches the source.
func corrupt(tr *trial) {
	tr.write(tr.t, filepath.Join(tr.r2.Dir, tr.bucket, "photos", "unchanged.html"), version{"s\x00me", 2 * day})
}

// checkers returns the checker for each rclone command line on the page.
func checkers() map[string]checker {
	const (
		upload = "rclone copy photos r2:backup/photos"
		sync   = "rclone sync photos r2:backup/photos"
		// These match a key in the lines that report a difference.
		rcloneDiffers  = `^[-+*] (.+)$`
		brigadeDiffers = `^(?:missing|differs|different|extra) +"?(.+?\.\w+)\b`
	)
	return map[string]checker{
		"rclone listremotes":                         query{rclone: `^(\w+):$`, brigade: `^(\w+) +s3 `, results: 2},
		"rclone lsd aws:":                            query{rclone: `-1 (\S+)$`, brigade: `^(\S+)$`, results: 1},
		"rclone lsd aws:photos":                      query{rclone: `-1 (\S+)$`, brigade: `^(.+)/$`, results: 5},
		"rclone ls aws:photos":                       query{rclone: `^ *(\d+) (.+)$`, brigade: `^ *(\d+) \S+ \S+ (.+)$`, results: 16},
		"rclone lsf -R --files-only aws:photos/2024": query{rclone: `^(.+)$`, brigade: `^(.+)$`, results: 3},
		"rclone size aws:photos":                     query{rclone: `objects: (\d+).*\n.*\((\d+) Byte`, brigade: `^(\d+) objects.*\(([\d,]+) bytes`, results: 1},

		upload:                              transfer{changes: "stale.txt same-size.csv newer-there.md empty.dat", keeps: "removed.jpg", prepare: addLink},
		"rclone copy aws:photos restore -P": transfer{changes: "stale.txt same-size.csv empty.dat nested.bin", keeps: "removed.jpg"},
		"rclone copy aws:photos/2024 r2:backup/2024":               transfer{changes: "logo.png", keeps: "neighbor.raw"},
		"rclone copy photos/cover.jpg r2:backup/covers":            transfer{changes: "cover.jpg", keeps: "stale.txt"},
		"rclone copy aws:photos/2024/logo.png restore":             transfer{changes: "logo.png", keeps: "nested.bin"},
		"rclone copyto aws:photos/2024/logo.png r2:backup/new.png": transfer{changes: "new.png", keeps: "logo.png"},
		"rclone cat aws:photos/stale.txt":                          query{rclone: `^(.+)$`, brigade: `^(.+)$`, results: 1},
		"rclone delete r2:backup/photos --include '*.tmp'":         transfer{changes: "leftover.tmp", keeps: "removed.jpg"},
		"rclone move photos r2:backup/photos --min-age 1y":         transfer{changes: "ancient.jpg", keeps: "cover.jpg"},
		upload + " --transfers 16 --bwlimit 10M":                   transfer{changes: "above.mp4"},
		upload + " --checksum":                                     transfer{changes: "unchanged.html", prepare: editKeepingTime},
		upload + " --size-only":                                    transfer{changes: "stale.txt", keeps: "same-size.csv"},
		upload + " --ignore-existing":                              transfer{changes: "cover.jpg", keeps: "stale.txt"},
		upload + " --update":                                       transfer{changes: "stale.txt", keeps: "newer-there.md"},
		upload + " -L":                                             transfer{changes: "link.jpg", prepare: addLink},

		upload + " --include '*.{jpg,png}'":   transfer{changes: "cover.jpg logo.png", keeps: "stale.txt"},
		upload + " --exclude '/tmp/**'":       transfer{changes: "nested.bin", keeps: "top.bin"},
		upload + " --exclude 'tmp/**'":        transfer{changes: "upload.tmp", keeps: "top.bin nested.bin"},
		upload + " --exclude-from ignore.txt": transfer{changes: "top.bin", keeps: "upload.tmp limit.mp4"},
		upload + " --files-from list.txt":     transfer{changes: "stale.txt", keeps: "cover.jpg"},
		upload + " --max-size 100K":           transfer{changes: "limit.mp4", keeps: "above.mp4"},
		upload + " --min-size 100K":           transfer{changes: "limit.mp4", keeps: "below.mp4"},
		upload + " --max-age 7d":              transfer{changes: "cover.jpg", keeps: "ancient.jpg"},
		upload + " --min-age 1y":              transfer{changes: "ancient.jpg", keeps: "cover.jpg"},

		sync + " --dry-run": transfer{keeps: "cover.jpg stale.txt removed.jpg"},
		sync:                transfer{changes: "stale.txt removed.jpg extra.log", exceedsLimit: true},
		"rclone sync aws:photos r2:backup/photos --max-delete 50": transfer{changes: "same-size.csv removed.jpg extra.log"},
		sync + " --exclude '*.tmp'":                               transfer{changes: "removed.jpg", keeps: "upload.tmp leftover.tmp"},
		sync + " --exclude '*.tmp' --delete-excluded":             transfer{changes: "leftover.tmp", keeps: "upload.tmp"},

		"rclone check photos r2:backup/photos --combined -": query{
			rclone: rcloneDiffers, brigade: brigadeDiffers, results: 18, differs: true, prepare: corrupt},
		"rclone check photos r2:backup/photos --download --combined -": query{
			rclone: rcloneDiffers, brigade: brigadeDiffers, results: 19, differs: true, prepare: corrupt},
	}
}

func TestCommandLinesHaveTheSameResultAsInRclone(t *testing.T) {
	w := newWorld(t)
	text, err := os.ReadFile(page)
	must(t, err)
	const importRemotes = "brigade remote import --rclone ~/.config/rclone/rclone.conf aws r2"
	output.Contains(t, page, string(text), importRemotes)
	w.newTrial(t).succeed(importRemotes)

	unused := checkers()
	for _, r := range readRows(t, page) {
		if !strings.HasPrefix(r.Theirs, "rclone ") {
			continue
		}
		c, ok := unused[r.Theirs]
		if !ok {
			t.Errorf("%s has no checker, or is on the page twice", r.Theirs)
			continue
		}
		delete(unused, r.Theirs)
		t.Run(r.Theirs, func(t *testing.T) {
			t.Parallel()
			c.check(t, r, w.newTrial(t).fill(), w.newTrial(t).fill())
		})
	}
	for line := range unused {
		t.Errorf("%s is not on the page", line)
	}
}
