package play

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
)

// streamedSize is the size in bytes of an object that the program no longer sends from memory.
const streamedSize = 4<<20 + 1

// drawScrambles appends a pass in which the uploads that replace some objects are corrupted, and
// one that repairs them. It applies to the fault sequences that write to a bucket, and has its own
// random stream.
func (d *drawer) drawScrambles() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0x5c7a3b1e))
	isBlind := func(s Step) bool { return s.Do == Blind }
	switch {
	case d.Seed%2 == 0, d.To == "disk":
		return
	case slices.ContainsFunc(d.Steps, isBlind): // That pass must be the last.
		return
	}
	for _, i := range d.Perm(len(d.keys))[:2] {
		size := d.size()
		if d.chance(40) {
			size += streamedSize
		}
		d.add(Step{Do: Write, Key: d.keys[i], Size: size})
		d.add(Step{Do: Scramble, Key: d.keys[i]})
	}
	d.add(Step{Do: Run})
	d.add(Step{Do: Run})
}

// scramble flips one bit of the content of an upload, and leaves its headers as they are. The
// server rejects it only if one of them is a checksum.
func scramble(r *http.Request) {
	if r.Method != http.MethodPut {
		return
	}
	content, _ := io.ReadAll(r.Body) // The server rejects a body that is too short.
	r.Body = io.NopCloser(bytes.NewReader(altered(content)))
}
