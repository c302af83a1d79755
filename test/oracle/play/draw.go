package play

import (
	"math/rand/v2"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// pairs lists the combinations of stores to draw from. It favors those without a common checksum,
// where more can go wrong.
var pairs = []Pair{
	{"disk", "oss"}, {"disk", "s3"}, {"disk", "s3 encrypted"}, {"disk", "s3 without conditions"}, {"disk", "s3 without checksums"}, {"disk", "disk"},
	{"s3", "disk"}, {"s3 encrypted", "disk"}, {"oss", "disk"}, {"s3", "s3"}, {"s3", "s3 encrypted"}, {"s3 encrypted", "s3 encrypted"},
	{"s3 encrypted", "oss"}, {"oss", "s3"}, {"oss", "s3 encrypted"}, {"s3", "oss"}, {"oss", "oss"},
}

var (
	plainKeys = []string{"a", "b/c", "b/d", "b/e/f", "e.txt", "g h", "k%41", "m/n/o", "q+r", "t", "u", "v/w", "x", "y", "zz-key", "ü/ö"}
	// boldKeys are valid in an object store but not on disk.
	boldKeys = []string{"a//b", "/lead", "t/../u", "x/", "b/" + strings.Repeat("l", 300), "x/inside", "v"}
	// diskKeys are valid only on disk.
	diskKeys = []string{"bad-\xff", `\back`}
)

// possible reports whether a destination can store key alongside the others. The path element ".."
// is rejected everywhere, because some servers resolve it.
func possible(kind, key string, others []string) bool {
	if kind == escapedDisk {
		key, kind = escape.Path(key), "disk"
		others = slices.Clone(others)
		for i := range others {
			others[i] = escape.Path(others[i])
		}
	}
	if kind != "disk" {
		return utf8.ValidString(key) && !strings.Contains(key, "..") && (kind != "oss" || key[0] != '/' && key[0] != '\\')
	}
	for part := range strings.SplitSeq(key, "/") {
		if part == "" || part == "." || part == ".." || len(part) > 255 {
			return false
		}
	}
	return !slices.ContainsFunc(others, func(other string) bool {
		return strings.HasPrefix(other, key+"/") || strings.HasPrefix(key, other+"/")
	})
}

// drawer generates a random sequence.
type drawer struct {
	*rand.Rand
	Sequence
	keys    []string
	options Options // the options in effect after the steps so far
}

// Draw returns the sequence of a seed. Odd seeds concentrate on faults and kills, and even seeds on
// options that change from pass to pass.
func Draw(seed uint64) *Sequence {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0x0bac1e)), options: Options{}}
	d.Seed, d.Pair, d.Tasks = seed, pairs[d.IntN(len(pairs))], 1+d.IntN(5)
	if seed%2 == 0 {
		d.optionSequence()
	} else {
		d.faultSequence()
	}
	if seed%2 == 0 {
		d.drawLinks()
	}
	if d.Seed%5 == 0 { // Streaming must not change any result, so it is independent of the other steps.
		d.Steps = slices.Insert(d.Steps, 0, Step{Do: Set, Option: ServerSideCopy, Values: []string{"false"}})
	}
	d.drawFileOptions()
	d.drawRequested()
	d.drawDialects()
	d.drawToolOptions()
	d.drawLogFiles()
	d.drawScrambles()
	return &d.Sequence
}

// faultSequence draws a sequence with many faults and few option changes.
func (d *drawer) faultSequence() {
	d.drawKeys()
	d.ByNode = d.chance(70) // cheaper than starting the program for every run
	if d.chance(12) && !d.ByNode {
		d.set(List, append(slices.Clone(d.keys[:1+d.IntN(len(d.keys))]), "never-was")...)
	}
	for _, key := range d.keys {
		d.add(Step{Do: Write, Key: key, Size: d.size(), Old: !d.chance(15)})
		if d.chance(25) {
			d.add(Step{Do: Stale, Key: key})
		}
	}
	d.round()
	if d.chance(30) {
		d.round()
	}
	d.add(Step{Do: Run})
	if d.chance(20) && !d.ByNode {
		if d.To != "disk" && d.chance(50) {
			d.add(Step{Do: Veil, Key: d.key()})
		}
		d.add(Step{Do: Verify})
	}
	d.drawDeletes()
	if d.chance(40) {
		d.Steps = slices.Insert(d.Steps, 0, Step{Do: Set, Option: Backup, Values: []string{backupDir}})
	}
}

// drawDeletes enables deletion in some sequences, and adds objects that the job must delete or
// keep. It uses a separate random stream, so that it does not affect the seed's other steps.
func (d *drawer) drawDeletes() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0xde1e7e))
	if d.options.has(List) || !d.chance(45) {
		return
	}
	// These names do not collide with any directory at the source.
	for i := range 1 + d.IntN(3) {
		at := d.IntN(len(d.Steps))
		d.Steps = slices.Insert(d.Steps, at, Step{Do: Stray, Key: strings.Repeat("stray/", d.IntN(3)) + string(rune('f'+i)), Size: d.size(), Old: d.chance(80)})
	}
	d.Steps = slices.Insert(d.Steps, 0, Step{Do: Set, Option: Delete, Values: []string{"apply"}})
	for range 1 + d.IntN(3) {
		d.turn()
		d.add(Step{Do: Run})
	}
	d.turn()
	if d.From != "disk" && d.chance(50) {
		// This must be the last pass, because a later one would assume that this listing was
		// complete.
		d.add(Step{Do: Blind, Key: d.key()})
	}
	d.add(Step{Do: Run})
}

// turn changes the source and the job's exclude patterns between two passes. Deleted objects may
// return with their old modification times.
func (d *drawer) turn() {
	for range d.IntN(4) {
		if key := d.key(); d.chance(60) {
			d.add(Step{Do: Remove, Key: key})
			if d.From != "disk" && d.chance(30) {
				d.add(Step{Do: Return, Key: key})
			}
		} else {
			d.add(Step{Do: Write, Key: key, Size: d.size(), Old: d.chance(70)})
		}
	}
	switch d.IntN(16) {
	case 0, 1, 2, 3:
		d.exclude(pick(d, plainKeys))
		d.exclude(d.key())
	case 4, 5, 6:
		d.set(Exclude)
	}
}

// set changes an option. Without values it turns the option off.
func (d *drawer) set(option Option, values ...string) {
	if !slices.Equal(d.options[option], values) {
		d.options[option] = values
		d.add(Step{Do: Set, Option: option, Values: values})
	}
}

// exclude adds a pattern for one key, unless the key would need escaping.
func (d *drawer) exclude(key string) {
	if !strings.ContainsAny(key, `\*?[{`) && utf8.ValidString(key) {
		d.set(Exclude, append(slices.Clone(d.options[Exclude]), "/"+key)...)
	}
}

func pick[T any](d *drawer, from []T) T { return from[d.IntN(len(from))] }

func (d *drawer) chance(percent int) bool { return d.IntN(100) < percent }
func (d *drawer) add(s Step)              { d.Steps = append(d.Steps, s) }
func (d *drawer) key() string             { return d.keys[d.IntN(len(d.keys))] }

func (d *drawer) size() int {
	if d.chance(10) {
		return d.IntN(200_000)
	}
	return 1 + d.IntN(600)
}

func (d *drawer) drawKeys() {
	pool := slices.Clone(plainKeys)
	d.Shuffle(len(pool), func(i, j int) { pool[i], pool[j] = pool[j], pool[i] })
	d.keys = pool[:2+d.IntN(9)]
	odd := boldKeys
	if d.From == "disk" {
		odd = diskKeys
	}
	if d.chance(25) {
		for range 1 + d.IntN(2) {
			if key := odd[d.IntN(len(odd))]; !slices.Contains(d.keys, key) && (d.From != "oss" || key[0] != '/') {
				d.keys = append(d.keys, key)
			}
		}
	}
}

// round draws some faults, a run that may be killed and resumed, and some changes to the stores.
func (d *drawer) round() {
	restart := Run
	for range d.IntN(3) {
		d.fault()
	}
	for d.chance(20) {
		d.add(Step{Do: Run, Kill: 1 + d.IntN(6+3*len(d.keys))})
		if d.chance(30) {
			d.fault()
		} else if d.chance(15) && !d.harmed() {
			restart = Restart
		}
	}
	d.add(Step{Do: restart})
	if d.ByNode && d.chance(70) {
		d.add(Step{Do: Retry})
	}
	for range d.IntN(3) {
		switch key := d.key(); {
		case d.chance(60):
			d.add(Step{Do: Write, Key: key, Size: d.size()})
		case d.chance(50):
			d.add(Step{Do: Stale, Key: key})
		default:
			d.add(Step{Do: Remove, Key: key})
		}
	}
}

// harmed reports whether the destination may hold a damaged object that only the job's state knows
// about. Restarting from scratch discards that state, so Brigade could not be expected to repair
// the object.
func (d *drawer) harmed() bool {
	return slices.ContainsFunc(d.Steps, func(s Step) bool { return s.Do == Alter || s.Do == Revert })
}

// fault draws a fault that applies to the pair of stores.
func (d *drawer) fault() {
	var able []Deed
	if d.To != "disk" {
		able = append(able, Refuse, FailOnce, Alter, Alter, Revert, Lose)
	}
	if d.From != "disk" {
		able = append(able, Lock, Hide, Move, Vanish)
	} else {
		able = append(able, Grow, Rewrite, Vanish)
	}
	key := d.key()
	// Prefer a key that already exists at the destination, because damage to it is the easiest to
	// miss.
	if i := slices.IndexFunc(d.Steps, func(s Step) bool { return s.Do == Stale }); i >= 0 && d.chance(50) {
		key = d.Steps[i].Key
	}
	d.add(Step{Do: able[d.IntN(len(able))], Key: key})
}
