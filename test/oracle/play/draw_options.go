package play

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// anchor is a recent object that is never removed. An empty source would fail the pass, and the
// program deletes nothing unless the filter selects some object.
const anchor = "anchor.txt"

var (
	// treeKeys are the keys of option sequences. Most are in directories that a pattern matches.
	treeKeys = []string{
		"a", "b/c", "b/d.txt", "b/e/f", "g h.txt", "m/n/o.log", "t.log", "ü/ö", "backup-1/db", "m/backup-2/db.txt",
		"Photos [2019]/p.txt", "tmp/x", "m/tmp/y", "z",
	}
	strayDirs = []string{"", "b/", "backup-1/", "backup-3/deep/", "Photos [2019]/", "tmp/", "stray/"}
	excludes  = []string{"backup-*", `Photos \[2019\]`, "tmp", "tmp/", "*.log", "/b", "m/*", "b/e", "?", "moved-*"}
	includes  = []string{"b", "m/**", "*.log", "db*", "tmp/"}

	// optionChances holds the chance in percent that an option is on after it was redrawn.
	optionChances = []struct {
		option  Option
		percent int
	}{
		{Since, 45}, {Delete, 60}, {Trash, 30}, {Backup, 30}, {Update, 25}, {Exclude, 35}, {Include, 10},
		{MinSize, 10}, {List, 20}, {StopAfter, 20},
	}
)

// optionSequence draws three or four passes. The source and the options change between them.
func (d *drawer) optionSequence() {
	if d.chance(25) {
		d.Pair = pick(d, []Pair{{"disk", "disk"}, {"disk", "s3"}}) // Only files have live writers and real renames.
	}
	d.ByNode = d.chance(40)
	d.add(Step{Do: Write, Key: anchor, Size: 700})
	for _, i := range d.Perm(len(treeKeys))[:3+d.IntN(6)] {
		d.keys = append(d.keys, treeKeys[i])
		d.add(Step{Do: Write, Key: treeKeys[i], Size: d.size(), Old: d.chance(60)})
	}
	if d.chance(35) { // Most jobs begin with a full copy, which gives later passes something to lose.
		d.drawOptions()
	}
	damaged := d.pass()
	for range 2 + d.IntN(2) {
		for range 1 + d.IntN(3) {
			d.change()
		}
		d.drawOptions()
		if damaged != "" && d.chance(70) {
			d.leaveOutOnce(damaged)
		} else if d.chance(15) {
			d.mirror()
		}
		damaged = d.pass()
	}
}

// drawOptions redraws about two thirds of the options.
func (d *drawer) drawOptions() {
	for _, c := range optionChances {
		switch {
		case d.chance(35):
		case d.chance(c.percent):
			d.set(c.option, d.values(c.option)...)
		default:
			d.set(c.option)
		}
	}
	d.drawPlacement()
	d.drawDeleteOptions()
	d.drawLimits()
	if d.options.conflict() {
		d.add(Step{Do: Run})
		d.set(pick(d, []Option{Delete, List}))
	}
}

// drawPlacement changes the placement, which must have no effect on what is copied. It derives the
// choice from the number of steps, so that recorded seeds keep their other options.
func (d *drawer) drawPlacement() {
	n := len(d.Steps)
	var labels, nodes []string
	if n%2 == 0 {
		labels = []string{nodeLabel}
	}
	if n%3 == 0 {
		nodes = []string{"absent", nodeName}
	}
	d.set(PlaceLabels, labels...)
	d.set(PlaceNodes, nodes...)
}

// drawDeleteOptions changes the options that extend Delete. Like drawPlacement, it derives the choice
// from the number of steps.
func (d *drawer) drawDeleteOptions() {
	n := len(d.Steps)
	var excluded, prune []string
	if n%5 < 2 {
		excluded = []string{"true"}
	}
	if n%3 > 0 {
		prune = []string{"true"}
	}
	d.set(DeleteExcluded, excluded...)
	d.set(PruneDirs, prune...)
}

// limitOptions are the options that drawLimits changes.
var limitOptions = []Option{MaxSize, MinAge, MaxAge, Rules}

// drawLimits turns on at most one of limitOptions. Like drawPlacement, it derives the choice from
// the number of steps. A minimum age excludes the anchor, so it is not combined with Delete.
func (d *drawer) drawLimits() {
	values := map[Option][]string{
		MaxSize: {"700"}, MinAge: {sinceAge.String()}, MaxAge: {sinceAge.String()},
		Rules: {"exclude b", "exclude backup-*", "exclude *.log", "include b/e", "include t.*", "include *.txt"},
	}
	chosen := len(d.Steps) % 13
	for i, option := range limitOptions {
		if i == chosen && (option != MinAge || !d.options.has(Delete)) {
			d.set(option, values[option]...)
		} else {
			d.set(option)
		}
	}
}

// values draws the values that turn an option on.
func (d *drawer) values(option Option) []string {
	switch option {
	case Since:
		return []string{pick(d, []string{relative, absolute})}
	case Delete:
		return []string{pick(d, []string{"apply", "apply", "apply", "apply", "apply", "plan"})}
	case Trash:
		return []string{trashDir}
	case Backup:
		return []string{backupDir}
	case Exclude:
		return slices.Compact([]string{pick(d, excludes[:2]), pick(d, excludes)})
	case Include:
		return []string{"*.txt", pick(d, includes)}
	case MinSize:
		return []string{strconv.Itoa(100 + d.IntN(300))}
	case List:
		some := slices.DeleteFunc(slices.Clone(d.keys), func(string) bool { return d.chance(30) })
		return append(some, anchor, "never-was")
	case StopAfter:
		return []string{strconv.Itoa(2 + d.IntN(4))}
	}
	return []string{"true"}
}

// mirror makes the job delete without any filter, so that it has to follow a swap.
func (d *drawer) mirror() {
	for _, option := range []Option{Since, Include, Exclude, MinSize, MaxSize, MinAge, MaxAge, Rules, List, Update} {
		d.set(option)
	}
	d.set(Delete, "apply")
	d.swap(d.key())
	d.add(Step{Do: Age})
}

// swap draws a swap of the first element of a key.
func (d *drawer) swap(key string) {
	name, _, nested := strings.Cut(key, "/")
	d.add(Step{Do: Swap, Key: name, Size: d.size(), Old: d.chance(30)})
	next := name + "/inner"
	if nested {
		next = name
	}
	d.keys = append(slices.DeleteFunc(d.keys, func(k string) bool { return strings.HasPrefix(k+"/", name+"/") }), next)
}

// leaveOutOnce draws a pass whose filter excludes a damaged key, and then turns the filter off. The
// job must still remember that the key has to be copied again.
func (d *drawer) leaveOutOnce(key string) {
	option := pick(d, []Option{Since, Exclude, Exclude, List})
	switch option {
	case Since:
		d.set(Since, d.values(Since)...)
	case Exclude:
		d.set(Exclude, path.Base(key))
	case List:
		d.set(Delete)
		d.set(List, anchor)
	}
	d.add(Step{Do: Next})
	d.set(option)
}

// pass draws one pass with its faults. It returns a key that the destination damages, or "".
func (d *drawer) pass() (damaged string) {
	switch {
	case d.From == "disk" && d.chance(30):
		d.add(Step{Do: pick(d, []Deed{Rewrite, Rewrite, Vanish, Grow}), Key: d.key()})
	case d.To != "disk" && d.chance(25):
		damaged = d.key()
		d.add(Step{Do: Write, Key: damaged, Size: d.size(), Old: d.chance(70)}) // Only a write can be damaged.
		d.add(Step{Do: pick(d, []Deed{Alter, Alter, Alter, Revert}), Key: damaged})
	case d.chance(15):
		d.fault()
	}
	if d.options.has(Delete) && (d.To != "disk" || d.chance(50)) {
		d.add(Step{Do: Age})
	}
	run := Step{Do: pick(d, []Deed{Next, Next, Next, Run})}
	run.DryRun = d.chance(30) || d.options.has(Delete) && d.chance(50)
	if d.chance(10) {
		run.Kill = 1 + d.IntN(6+3*len(d.keys))
	}
	run.Once = d.options.has(StopAfter) && d.chance(40)
	d.add(run)
	if run.Kill > 0 || run.Once {
		if d.chance(50) {
			d.changeSource()
		}
		if !d.ByNode && d.chance(50) {
			d.drawOptions()
		}
		d.add(Step{Do: Next})
	}
	return damaged
}

// change draws a change to the source or the destination between two passes.
func (d *drawer) change() {
	switch d.IntN(10) {
	case 0:
		d.add(Step{Do: Stale, Key: d.key()})
	case 1:
		d.add(Step{Do: Newer, Key: d.key()})
	case 2, 3:
		key := fmt.Sprintf("%sstray-%d%s", pick(d, strayDirs), len(d.Steps), pick(d, []string{"", ".txt", ".log"}))
		d.add(Step{Do: Stray, Key: key, Size: d.size(), Old: d.chance(40)})
	default:
		d.changeSource()
	}
}

// changeSource draws a change to the source, and keeps d.keys in step with it.
func (d *drawer) changeSource() {
	key := d.key()
	dir, _, nested := strings.Cut(key, "/")
	switch n := d.IntN(10); {
	case n < 3 && nested:
		to := fmt.Sprint("moved-", len(d.Steps))
		d.add(Step{Do: Rename, Key: dir, To: to})
		for i, k := range d.keys {
			if strings.HasPrefix(k, dir+"/") {
				d.keys[i] = to + strings.TrimPrefix(k, dir)
			}
		}
	case n < 5:
		d.add(Step{Do: Remove, Key: key})
	case n < 7:
		d.swap(key)
	case n < 8 && !slices.Contains(d.keys, "incoming"): // A file is moved in, and keeps its old modification time.
		key = fmt.Sprint("incoming/", len(d.Steps))
		d.keys = append(d.keys, key)
		d.add(Step{Do: Write, Key: key, Size: d.size(), Old: true})
	default:
		d.add(Step{Do: Write, Key: key, Size: d.size(), Old: d.chance(30)})
	}
}
