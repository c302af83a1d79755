package play

import (
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// DrawMove returns the sequence of a seed in which a job moves objects. It is unrelated to the
// sequence that Draw returns for that seed.
func DrawMove(seed uint64) *Sequence { return newMoveDrawer(seed).drawMove() }

// DrawMoveToDisk is like DrawMove, for a local job whose destination is a disk that loses power
// after every run.
func DrawMoveToDisk(seed uint64) *Sequence {
	d := newMoveDrawer(seed)
	d.To, d.ByNode, d.Watch, d.LosesPower = "disk", false, false, true
	return d.drawMove()
}

func newMoveDrawer(seed uint64) *drawer {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0x30fe)), options: Options{}}
	d.Seed, d.Pair, d.Tasks, d.Moves = seed, pick(d, pairs), 1+d.IntN(5), true
	d.Watch = d.chance(12)
	d.ByNode = d.chance(20) || d.Watch && d.From != "disk" // Only a node receives events.
	d.IgnoresIfMatch = d.From == "oss" || d.From != "disk" && d.chance(30)
	d.Unconditional = strings.HasPrefix(d.To, "s3") && d.chance(40)
	return d
}

func (d *drawer) drawMove() *Sequence {
	d.add(Step{Do: Stray, Key: "stray/s", Size: d.size(), Old: true})
	for _, i := range d.Perm(len(treeKeys))[:3+d.IntN(6)] {
		d.keys = append(d.keys, treeKeys[i])
		d.add(Step{Do: Write, Key: treeKeys[i], Size: d.size(), Old: d.chance(60)})
		d.drawNamesake(treeKeys[i])
	}
	d.drawMoveOptions()
	if d.Watch {
		d.drawWatchedMoves()
		return &d.Sequence
	}
	for range 1 + d.IntN(2) {
		first := len(d.Steps)
		d.drawMoveFaults(1 + d.IntN(4))
		faults := slices.Clone(d.Steps[first:])
		if d.LosesPower && d.From != "disk" {
			// Any flush makes all earlier names on the disk durable, as that of the job's marker does. Only
			// a copy that comes after the others depends on its own flush.
			d.add(Step{Do: Delay, Key: d.keyWithSibling()})
		}
		d.add(d.drawMoveRun())
		for _, s := range faults {
			if s.Do == Straggle && d.chance(70) { // A late write harms only another version.
				d.add(Step{Do: Write, Key: s.Key, Size: d.size()})
			}
		}
		for range d.IntN(3) {
			key := d.key()
			d.add(Step{Do: Write, Key: key, Size: d.size(), Old: d.chance(50)})
			d.drawNamesake(key)
		}
	}
	d.add(Step{Do: Drain})
	return &d.Sequence
}

// keyWithSibling returns a key whose directory has another key, or any key if there is none.
func (d *drawer) keyWithSibling() string {
	for _, key := range d.keys {
		if slices.ContainsFunc(d.keys, func(other string) bool { return other < key && path.Dir(other) == path.Dir(key) }) {
			return key
		}
	}
	return d.key()
}

// drawNamesake sometimes gives the destination an object that the comparison takes for a copy.
func (d *drawer) drawNamesake(key string) {
	if d.chance(30) {
		d.add(Step{Do: pick(d, []Deed{Twin, Twin, Copied}), Key: key})
	}
}

func (d *drawer) drawMoveOptions() {
	for _, option := range []Option{Exclude, Include, MinSize, List, Backup} {
		if d.chance(15) && !(option == List && d.Watch) {
			d.set(option, d.values(option)...)
		}
	}
	if !d.options.has(Backup) && d.chance(30) {
		d.set(MoveOverwrite, "true")
	}
	if d.From == "disk" && !d.Watch && d.chance(40) {
		d.set(MovePruneDirs, "true")
	}
	if d.chance(25) {
		d.set(MoveCompare, pick(d, []string{"checksum", "size", "always"}))
	}
	if d.chance(15) {
		d.set(MoveMinAge, "300ms")
	}
	if d.From == "disk" && !d.Watch && d.chance(20) {
		d.set(MoveEmptyDirs, map[bool]string{true: "delete", false: "keep"}[d.options.has(MovePruneDirs)])
	}
	if d.chance(15) {
		d.set(MoveHandoff, "true")
	}
}

// drawMoveFaults draws faults for n different keys.
func (d *drawer) drawMoveFaults(n int) {
	var deeds []Deed
	if d.From != "disk" || d.To != "disk" {
		deeds = append(deeds, Overtake, Overtake, Overtake)
	}
	if (d.From != "disk" || d.To != "disk") && !(d.Watch && d.acceptsLateWrites()) { // The job would wait for 15 minutes.
		deeds = append(deeds, LoseAnswer)
	}
	if d.From != "disk" {
		deeds = append(deeds, Recreate, Delay)
	}
	if d.From != "disk" && !d.Watch { // A watching job would wait for minutes before it tries again.
		deeds = append(deeds, Pin, Lock, Hide)
	}
	if d.From != "disk" && !d.Watch && !d.LosesPower { // The check of a late deletion would precede the loss of power.
		deeds = append(deeds, Linger)
	}
	if d.To != "disk" && !d.Watch {
		deeds = append(deeds, Garble, Refuse, FailOnce, Straggle, Straggle)
		if d.options.has(MoveHandoff) { // The job does not check a copy again.
			deeds = append(deeds, Take, Take, Take)
		} else {
			deeds = append(deeds, Alter, Lose, Take)
		}
	}
	if d.From == "disk" && !d.Watch && d.chance(30) { // These are the most expensive.
		deeds = append(deeds, Grow, Rewrite)
	}
	for _, i := range d.Perm(len(d.keys))[:min(n, len(d.keys))] {
		if len(deeds) == 0 {
			return
		}
		s := Step{Do: pick(d, deeds), Key: d.keys[i]}
		if s.Do == Overtake {
			s.Size, s.Old = 1+d.IntN(8), d.chance(50)
		}
		// Only a copy that replaces another causes a request between the file's proof and its removal.
		if s.Do == Overtake && s.Size > 5 && d.From == "disk" && !d.Watch {
			d.add(Step{Do: Copied, Key: s.Key})
			d.add(Step{Do: Write, Key: s.Key, Size: 100})
		}
		d.add(s)
	}
}

// drawMoveRun returns a run that may be killed, either at a request or right after a deletion.
func (d *drawer) drawMoveRun() Step {
	s := Step{Do: pick(d, []Deed{Next, Next, Next, Restart})}
	switch {
	case !d.ByNode && d.chance(30), d.LosesPower && d.chance(70):
		s.Key = d.key()
	case d.chance(45):
		s.Kill = 1 + d.IntN(8*len(d.keys))
	default:
		s.DryRun = !d.ByNode && d.chance(30)
	}
	return s
}

// drawWatchedMoves draws periods in which objects arrive while the job runs. A key is written at
// most once per period, because a second write could fall between the job's last check and a
// deletion that has no condition.
func (d *drawer) drawWatchedMoves() {
	d.add(Step{Do: Follow})
	for range 2 {
		d.drawMoveFaults(d.IntN(3))
		for _, i := range d.Perm(len(treeKeys))[:2+d.IntN(4)] {
			d.add(Step{Do: Write, Key: treeKeys[i], Size: d.size(), Old: d.chance(30)})
			if !slices.Contains(d.keys, treeKeys[i]) {
				d.keys = append(d.keys, treeKeys[i])
			}
		}
		s := Step{Do: Follow}
		if !d.ByNode && !d.acceptsLateWrites() && d.chance(50) {
			s.Kill = 1
		}
		d.add(s)
	}
}
