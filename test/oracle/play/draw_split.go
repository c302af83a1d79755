package play

import (
	"fmt"
	"math/rand/v2"
)

// DrawSplit returns a sequence whose source is a mount so slow that its scans are split. Between the
// passes, files are written, removed and linked all over the tree, and most runs are killed once.
func DrawSplit(seed uint64) *Sequence {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0x5b117)), options: Options{}}
	d.Seed, d.Tasks, d.SlowSource = seed, 4+d.IntN(30), true
	d.Pair = Pair{"disk", pick(d, []string{"disk", "disk", "disk", "s3", "oss"})}
	d.set(Delete, "apply")
	if d.To == "disk" {
		d.set(HardLinks, "true")
		if d.chance(50) {
			d.set(PruneDirs, "true")
		}
	}
	// These names sort around one another's slashes, where the bounds of the pieces fall.
	dirs := []string{"", "a/", "a-b/", "a.c/", "a/x/", "a/x/y/", "b/", "b0/", "m/n/", "m/o/", "z/"}
	newKey := func() string {
		d.keys = append(d.keys, fmt.Sprint(pick(d, dirs), pick(d, []string{"a", "f", "x."}), 100+len(d.keys)))
		return d.keys[len(d.keys)-1]
	}
	for range 180 + d.IntN(40) {
		d.add(Step{Do: Write, Key: newKey(), Size: 1 + d.IntN(100), Old: true})
	}
	for pass := range 3 {
		for range 2 + d.IntN(3) {
			key := d.key()
			d.add(Step{Do: Link, Key: key, To: newKey()})
		}
		for range pass * (1 + d.IntN(3)) {
			d.add(Step{Do: pick(d, []Deed{Write, Remove, Remove}), Key: d.key(), Size: 1 + d.IntN(100), Old: true})
			d.add(Step{Do: Stray, Key: fmt.Sprint(pick(d, dirs), "stray", d.IntN(9)), Size: 1, Old: true})
		}
		// The last pass is not killed, because only then does the oracle compare the links.
		if pass < 2 && d.chance(80) {
			d.add(Step{Do: Run, Kill: 1 + d.IntN(40)})
		}
		d.add(Step{Do: Run})
	}
	return &d.Sequence
}
