package play

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
)

// markerName is the name of the file that ExcludeIfPresent looks for.
const markerName = ".nosync"

// dialectOptions are the options that only drawDialects changes.
var dialectOptions = []Option{Patterns, RcloneRules, ExcludeIfPresent, SetTags}

// None of these patterns excludes the anchor. Most select other keys than in Brigade's dialect.
var (
	dialectExcludes = map[string][]string{
		"rclone": {"tmp/**", "/tmp/**", "backup-*/**", "*.log", "e/*", "b", "?"},
		"aws":    {"tmp/*", "*/tmp/*", "backup-*", "*.log", "b/*", "b", "m*"},
	}
	rcloneRules = []string{"+ b/e/**", "- b/**", "+ /t.log", "- *.log", "+ db*", "- backup-*/**", "- tmp/*", "- /m/**"}
)

// drawDialects appends two passes with the patterns of other tools, marker files and requested tags to
// a third of the option sequences. It has its own random stream and leaves the earlier steps as they
// are, so that recorded seeds find what they found before.
func (d *drawer) drawDialects() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0xd1a1ec7))
	if d.Seed%2 != 0 || !d.chance(33) {
		return
	}
	d.add(Step{Do: Run}) // A node's job can be edited only between passes.
	for _, option := range []Option{Include, Exclude, Rules, List, StopAfter, MinAge} {
		d.set(option)
	}
	if d.chance(70) {
		d.set(Delete, "apply")
	}
	for range 2 {
		d.drawDialectOptions()
		d.add(Step{Do: pick(d, []Deed{Write, Remove}), Key: d.key(), Size: d.size()})
		d.add(Step{Do: Stray, Key: fmt.Sprint(pick(d, strayDirs), "stray-", len(d.Steps), pick(d, []string{"", ".log"})), Size: d.size()})
		d.add(Step{Do: Age})
		d.add(Step{Do: Next, DryRun: d.chance(30)})
	}
}

func (d *drawer) drawDialectOptions() {
	var dialect, includes, excludes, rules, markers []string
	if d.chance(70) {
		dialect = []string{pick(d, []string{"rclone", "aws"})}
		excludes = []string{pick(d, dialectExcludes[dialect[0]])}
		if d.chance(30) {
			includes = []string{"*.txt", "b/e/*"}
		}
	}
	if dialect == nil || dialect[0] == "rclone" && d.chance(50) {
		for _, i := range d.Perm(len(rcloneRules))[:3] {
			rules = append(rules, rcloneRules[i])
		}
	}
	if dir := path.Dir(d.key()); dir != "." && d.chance(60) {
		markers = []string{markerName}
		d.add(Step{Do: Write, Key: dir + "/" + markerName, Size: 1})
	}
	d.set(Patterns, dialect...)
	d.set(Include, includes...)
	d.set(Exclude, excludes...)
	d.set(RcloneRules, rules...)
	// The option stays on, so that no marker is copied. One at the destination has rules of its own.
	if markers != nil {
		d.set(ExcludeIfPresent, markers...)
	}
	if d.To == "oss" { // The other fakes have no tags.
		d.set(SetTags, fmt.Sprint(requestedName, "=", d.IntN(2)))
	}
}

// markedDirectories returns the source directories that ExcludeIfPresent excludes.
func (w *world) markedDirectories() (dirs []string) {
	if !w.options.has(ExcludeIfPresent) {
		return nil
	}
	for _, key := range w.sourceKeys("") {
		if dir, isMarker := strings.CutSuffix(key, "/"+markerName); isMarker {
			dirs = append(dirs, dir+"/")
		}
	}
	return dirs
}
