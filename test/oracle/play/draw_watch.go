package play

import (
	"math/rand/v2"
	"slices"
)

// DrawWatch returns the sequence of a seed in which a node's job follows changes until a cutover.
// It is unrelated to the sequence that Draw returns for that seed.
func DrawWatch(seed uint64) *Sequence {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0x3a7c4)), options: Options{}}
	d.Seed, d.Pair, d.Tasks, d.ByNode, d.Watch = seed, pick(d, pairs), 1+d.IntN(5), true, true
	if d.chance(25) {
		d.From = "disk"
	}
	for _, c := range optionChances {
		if slices.Contains([]Option{Delete, Trash, Backup, Exclude, Include, MinSize}, c.option) && d.chance(c.percent+10) {
			d.set(c.option, d.values(c.option)...)
		}
	}
	d.add(Step{Do: Write, Key: anchor, Size: 700})
	for _, i := range d.Perm(len(treeKeys))[:4+d.IntN(6)] {
		d.keys = append(d.keys, treeKeys[i])
		d.add(Step{Do: Write, Key: treeKeys[i], Size: d.size(), Old: d.chance(60)})
	}
	for range 3 + d.IntN(2) {
		d.add(Step{Do: Follow})
		for range 2 + d.IntN(4) {
			d.changeWatchedSource()
		}
	}
	d.add(Step{Do: pick(d, []Deed{Cutover, Cutover, StrictCutover})})
	return &d.Sequence
}

// changeWatchedSource draws a change that the job can follow. A disk can follow a swap only if the
// job deletes everything that is in the way.
func (d *drawer) changeWatchedSource() {
	steps, keys := d.Steps, slices.Clone(d.keys)
	d.changeSource()
	mirrors := d.options.get(Delete) == "apply" && !slices.ContainsFunc([]Option{Exclude, Include, MinSize}, d.options.has)
	if d.Steps[len(steps)].Do == Swap && d.To == "disk" && !mirrors {
		d.Steps, d.keys = steps, keys
		d.add(Step{Do: Write, Key: d.key(), Size: d.size()})
	}
}
