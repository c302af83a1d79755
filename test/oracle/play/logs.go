package play

import (
	"math/rand/v2"
	"regexp"
)

// The values of LogFiles.
const (
	allLogs = "**"
	noLogs  = "*.none"
)

// defaultLogs matches the keys of the files that are logs by default.
var defaultLogs = regexp.MustCompile(`\.(log|out|jsonl)$|(^|/)logs?(/|$)`)

// logMatcher returns the value of oracle.Job.IsLog.
func (o Options) logMatcher() func(key string) bool {
	if !o.has(LogFiles) {
		return defaultLogs.MatchString
	}
	all := o.get(LogFiles) == allLogs
	return func(string) bool { return all }
}

// drawLogFiles appends a pass with LogFiles to some of the option sequences that read a disk. A file that
// may have a copy is written anew during that pass. Like drawDialects, it leaves the earlier steps as they are.
func (d *drawer) drawLogFiles() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0x1095))
	if d.Seed%2 != 0 || d.From != "disk" || !d.chance(40) {
		return
	}
	d.add(Step{Do: Run}) // A node's job can be edited only between passes.
	d.set(List)
	d.set(StopAfter)
	d.set(LogFiles, pick(d, []string{allLogs, noLogs}))
	d.add(Step{Do: pick(d, []Deed{Grow, Grow, Rewrite}), Key: d.key()})
	d.add(Step{Do: Next})
}
