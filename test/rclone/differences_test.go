//go:build integration

package rclone_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// exitCode stands in for a path if only one of the programs succeeds.
const exitCode = "the exit code"

// difference is a row of the manual's table of intended differences.
type difference struct {
	name     string // the row's first column
	explains func(c *comparison, path string) bool
}

// differences explains single paths. Deletions must also pass the check in runBrigade.
var differences = []difference{
	{"Object and folder of one name", func(c *comparison, p string) bool {
		return slices.ContainsFunc(c.clashes(), func(name string) bool {
			return p == exitCode || within(p, name) || strings.Contains(p+"/", "/"+path.Base(name)+"/") ||
				name == c.src || c.ours.code == 3 && c.onlyWeKeep(p)
		})
	}},
	{"Listed name is missing", func(c *comparison, p string) bool {
		missing := slices.ContainsFunc(strings.Fields(c.contents["names"].content), func(name string) bool {
			return !c.before.has(path.Join(c.src, name))
		})
		reported := strings.Contains(c.ours.stderr, "in --files-from matched no object") ||
			missing && c.ours.code == 4 && c.has("--files-from", "--files-from-raw")
		return reported && (p == exitCode || c.verb == "sync" && c.onlyWeKeep(p))
	}},
	{"Listed name is in the destination", func(c *comparison, p string) bool {
		return c.has("--files-from", "--files-from-raw") && within(c.dst, c.src) && within(c.sourceOf(p), c.dst) && c.untouched(p)
	}},
	{"Nothing is selected", func(c *comparison, p string) bool {
		return emptySource.MatchString(c.ours.stdout) && (p == exitCode || c.onlyWeKeep(p))
	}},
	{"Excluded copies", func(c *comparison, p string) bool {
		return c.has("--older-than", "--newer-than", "--min-age", "--max-age", "--min-size", "--max-size", "--exclude-if-present") &&
			within(p, c.dst) && c.before.has(p) && c.untouched(p) &&
			(c.onlyWeKeep(p) || c.has("--ignore-existing", "--update", "-u", "--size-only"))
	}},
	{"Move onto an existing object", func(c *comparison, p string) bool {
		kept := c.ours.code == 3 && (p == exitCode || c.onlyWeKeep(p))
		deleted := c.before.has(p) && !c.ours.after.has(p) && c.wasMoved(c.before[p])
		return c.moves() && (c.has("--update", "-u") && kept || c.has("--ignore-existing") && (kept || deleted))
	}},
	{"Whole server", func(c *comparison, p string) bool {
		_, bucket, _ := splitPath(c.sourceOf(p))
		return c.src == "nas" && !c.before.has("nas/"+bucket+"/") && c.onlyWeKeep(p)
	}},
	{"Same size, other content", func(c *comparison, p string) bool {
		source, old := c.before[c.sourceOf(p)], c.before[p]
		return c.verb == "mirror" && c.has("--overwrite") && len(source) == len(old) && source != old && body(c.ours.after[p]) == source
	}},
	{"Prefix without a slash", func(c *comparison, p string) bool {
		sibling := regexp.MustCompile("/" + regexp.QuoteMeta(path.Base(c.src)) + "[^/]+/")
		return c.tool == "mc" && c.verb != "mirror" && slices.Contains(c.args, c.src) && sibling.MatchString(p) && c.untouched(p)
	}},
	{"Headers", func(c *comparison, p string) bool {
		ours, theirs := c.ours.after[p], c.theirs.after[p]
		return ours != theirs && body(ours) == body(theirs) && c.ours.after.has(p) && c.theirs.after.has(p) &&
			(c.untouched(p) || theirs == body(theirs) && (body(ours) == c.before[p] || !within(c.src, "disk")))
	}},
	{"Empty folders", func(c *comparison, p string) bool {
		_, _, key := splitPath(p)
		return isFolder(p) && (within(p, "disk") || c.untouched(p) ||
			key != "" && (c.ours.after.has(p) || c.moves() && c.has("--create-empty-src-dirs")))
	}},
}

var emptySource = regexp.MustCompile(`selects no objects at the source|source is empty`)

// intended returns the index of the difference that explains a path, or -1.
func (c *comparison) intended(p string) int {
	return slices.IndexFunc(differences, func(d difference) bool { return d.explains(c, p) })
}

func (c *comparison) untouched(p string) bool {
	return p != exitCode && c.before.has(p) == c.ours.after.has(p) && c.before[p] == c.ours.after[p]
}

func (c *comparison) onlyWeKeep(p string) bool { return c.untouched(p) && !c.theirs.after.has(p) }

// sourceOf returns the path in SRC that corresponds to a path in DST.
func (c *comparison) sourceOf(p string) string { return c.src + strings.TrimPrefix(p, c.dst) }

// clashes returns the objects whose names are also folders, before or after the tool's run, or on the
// other side.
func (c *comparison) clashes() (names []string) {
	all := slices.Concat(differing(nil, c.before), differing(nil, c.theirs.after))
	for _, name := range all {
		if !isFolder(name) && slices.ContainsFunc(all, func(p string) bool {
			return strings.HasPrefix(p, name+"/") || strings.HasPrefix(c.sourceOf(p), name+"/") || strings.HasPrefix(p, c.sourceOf(name)+"/")
		}) {
			names = append(names, name)
		}
	}
	return names
}

func TestManualListsTheIntendedDifferences(t *testing.T) {
	rows := func(page string) (names []string) {
		text, err := os.ReadFile(page)
		must(t, err)
		for _, m := range regexp.MustCompile(`(?m)^\| \*\*(.+?)\*\* \|`).FindAllStringSubmatch(string(text), -1) {
			names = append(names, m[1])
		}
		return names
	}
	var want []string
	for _, d := range differences {
		want = append(want, d.name)
	}
	if got := rows("../../docs/reference/other-tools.md"); !slices.Equal(got, want) {
		t.Errorf("the manual lists the differences %q, want %q", got, want)
	}
	if got := rows("../../docs/zh/reference/other-tools.md"); len(got) != len(want) {
		t.Errorf("the Chinese manual lists %d differences, want %d", len(got), len(want))
	}
}
