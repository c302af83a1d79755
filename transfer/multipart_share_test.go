package transfer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// onPart calls f with the number of each call that sends a part, from 1.
func (m *shareModel) onPart(f func(n int)) {
	n := 0 // guarded by the store's lock
	m.dst.Fail(memstore.Fault{Op: "part", Times: -1, Do: func() { n++; f(n) }})
}

// waitFor waits until something holds of the model; it may be called by a fault of either store.
func (m *shareModel) waitFor(what string, holds func() bool) {
	deadline := time.NewTimer(shareLimit)
	defer deadline.Stop()
	for {
		m.mu.Lock()
		ok, news := holds(), m.news
		m.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-news:
		case <-deadline.C:
			m.t.Errorf("timed out waiting for this condition: %s", what)
			return
		}
	}
}

// shareAtOnce has the owner share what follows its first parts, and lets it go on once another node has it.
func (m *shareModel) shareAtOnce() {
	m.onPart(func(n int) {
		switch n {
		case 1:
			m.ask(Range)
		case 2:
			m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
		}
	})
}

// TestUploadIsShared: two nodes send the parts of one object, each part once.
func TestUploadIsShared(t *testing.T) {
	for name, change := range map[string]func(m *shareModel){
		"sums of all kinds": func(*shareModel) {},
		"MD5 only":          func(m *shareModel) { m.dst.Want = [2]bool{true, false} },
		"CRC64 only": func(m *shareModel) {
			m.dst.Want = [2]bool{false, true}
			m.dst.Show = func(c store.Checksums) store.Checksums { return store.Checksums{CRC64NVME: c.CRC64NVME} }
		},
		"from a disk": func(m *shareModel) {
			disk := memstore.NewDisk()
			disk.Set("k", m.src.Data("k"))
			m.src, m.job.Source = disk.Store, disk
		},
		"by size": func(m *shareModel) { m.job.Verify = "size" },
	} {
		t.Run(name, func(t *testing.T) {
			m := newShareModel(t, 1, 2, 60)
			change(m)
			m.shareAtOnce()
			m.run()
			m.equal()
			m.once()
			if m.shared == 0 || m.whole == 0 {
				t.Errorf("%d ranges shared, %d sent by others", m.shared, m.whole)
			}
		})
	}
}

// TestSharedUploadIsProven: the sums of all parts, sent here or there, add up to what the source reports.
func TestSharedUploadIsProven(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	m.dst.Want = [2]bool{false, true}
	m.dst.Show = func(c store.Checksums) store.Checksums { return store.Checksums{CRC64NVME: c.CRC64NVME} }
	m.shareAtOnce()
	m.run()
	m.equal()
	if r := m.record; r.Source != "crc64nvme" || r.Sent != "crc64nvme" || r.How != "multipart" {
		t.Errorf("record = %+v, want a multipart copy with Source and Sent crc64nvme", r)
	}
	// Where the destination tells MD5s only, the sums that the other node reported are what proves the source.
	m = newShareModel(t, 1, 2, 60)
	m.dst.Want = [2]bool{true, false}
	m.dst.Show = func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5, PartsMD5: c.PartsMD5} }
	m.shareAtOnce()
	m.run()
	m.equal()
	if r := m.record; r.Source != "crc64nvme" || m.whole == 0 {
		t.Errorf("record %+v, %d sent by others", r, m.whole)
	}
	// Parts of the source's own size: the multipart ETags agree.
	m = newShareModel(t, 1, 2, 60)
	data := content(59*80, 4)
	uploadInParts(t, memstore.Multipart{Store: m.src}, "k", data, 80)
	m.shareAtOnce()
	m.run()
	m.equal()
	if m.record.Source != "etag" || m.src.Listed("k").ETag != m.dst.Listed("k").ETag || m.whole == 0 {
		t.Errorf("record %+v, %d sent by others", m.record, m.whole)
	}
}

// The result of a share carries only some kinds of checksums. The source must be checked all the same.
func TestSharingKeepsTheCheckOfTheSource(t *testing.T) {
	for want, change := range map[string]func(m *shareModel){
		"crc32": func(m *shareModel) {
			crc := checksum.Sum(checksum.Set{CRC32: true}, m.src.Data("k"))
			m.src.Show = func(store.Checksums) store.Checksums { return crc }
			m.src.Set("k", m.src.Data("k"))
		},
		"etag": func(m *shareModel) { // The destination does not list the MD5s of parts.
			m.src.Show = func(c store.Checksums) store.Checksums { return store.Checksums{PartsMD5: c.PartsMD5} }
			uploadInParts(t, memstore.Multipart{Store: m.src}, "k", content(59*80, 4), 80)
			m.dst.Want = [2]bool{false, true}
			m.dst.Show = func(c store.Checksums) store.Checksums { return store.Checksums{CRC64NVME: c.CRC64NVME} }
		},
	} {
		m := newShareModel(t, 1, 2, 60)
		change(m)
		if want == "etag" {
			m.shareAtOnce()
		} else {
			m.onPart(func(int) { m.ask(Range) })
		}
		m.run()
		m.equal()
		if m.record.Source != want || want == "crc32" && m.shared > 0 {
			t.Errorf("with %d shares, the source was checked by %q, want %s", m.shared, m.record.Source, want)
		}
	}
}

// TestNotShared: objects that only one node can copy, or that are not worth it.
func TestNotShared(t *testing.T) {
	for name, change := range map[string]func(m *shareModel){
		"small": func(m *shareModel) { m.nods[0].Tuning.ShareMin = 5950 },
		"off":   func(m *shareModel) { m.nods[0].Tuning.ShareMin = 0 },
		"copied by the destination": func(m *shareModel) {
			m.job.Destination = memstore.Copier{Multipart: memstore.Multipart{Store: m.dst}, Limit: 100}
		},
		"a source that names no version": func(m *shareModel) { m.src.ETags = false; m.src.Set("k", m.src.Data("k")) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newShareModel(t, 1, 1, 60)
			change(m)
			for _, op := range []string{"part", "copypart"} {
				m.dst.Fail(memstore.Fault{Op: op, Times: -1, Do: func() { m.ask(Range) }})
			}
			m.run()
			m.equal()
			if m.shared > 0 {
				t.Errorf("%d ranges shared", m.shared)
			}
		})
	}
}

// TestAlone: with one slot everywhere nobody ever takes the parts, and the owner takes them back.
func TestAlone(t *testing.T) {
	m := newShareModel(t, 1, 1, 60)
	m.newSlots(1)
	m.onPart(func(n int) {
		m.ask(Range)
		if n == 2 {
			m.waitFor("parts are shared", func() bool { return m.shared > 0 })
		}
	})
	m.run()
	m.equal()
	m.once()
	if m.shared == 0 || m.taken != m.shared || m.runs[Parts] > 0 {
		t.Errorf("%d ranges shared, %d taken back, %d tasks ran", m.shared, m.taken, m.runs[Parts])
	}
}

// TestHelperDies: the parts of a node that died go to another one, which holds what the upload has against the source.
func TestHelperDies(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	killed := false
	m.onPart(func(n int) {
		switch {
		case n == 1:
			m.ask(Range)
		case n == 2:
			m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
		case n > 20 && !killed:
			killed = m.kill(Parts)
		}
	})
	m.run()
	m.equal()
	if !killed {
		t.Error("nothing was killed")
	}
}

// TestOwnerDies: what others sent and what they are at stays theirs for the next owner.
func TestOwnerDies(t *testing.T) {
	m := newShareModel(t, 1, 3, 60)
	killed := false
	m.onPart(func(n int) {
		switch {
		case n == 1:
			m.ask(Range)
		case n == 2:
			m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
		case n > 10 && !killed:
			killed = m.kill(Range)
		}
	})
	m.run()
	m.equal()
	if !killed || m.runs[Range] < 2 || m.whole == 0 {
		t.Errorf("killed %v, owners %d, sent by others %d", killed, m.runs[Range], m.whole)
	}
	for i := 31; i <= 60; i++ { // shared before the death
		if n := m.dst.Writings[fmt.Sprintf("k#%d", i)]; n != 1 {
			t.Errorf("part %d was sent %d times", i, n)
		}
	}
}

// TestSourceChangesWhileShared: whoever sees it first, the new version is copied whole.
func TestSourceChangesWhileShared(t *testing.T) {
	for name, disk := range map[string]bool{"pinned": false, "from a disk": true} {
		t.Run(name, func(t *testing.T) {
			m := newShareModel(t, 1, 2, 60)
			if disk {
				d := memstore.NewDisk()
				d.Set("k", m.src.Data("k"))
				m.src, m.job.Source = d.Store, d
			}
			m.onPart(func(n int) {
				switch n {
				case 1:
					m.ask(Range)
				case 2:
					m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
				case 20:
					m.src.Set("k", content(6100, 77))
				}
			})
			m.run()
			m.equal()
		})
	}
}

// TestHelperCannot: what another node cannot send its owner sends.
func TestHelperCannot(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	m.shareAtOnce()
	// The other node's first look at the source fails for good.
	looks := 0
	f := m.src.Fail(memstore.Fault{Op: "stat", Times: -1})
	f.Do = func() {
		if looks++; looks == 2 {
			f.Err = memstore.Error("stat", "k", store.Auth, "not for you")
		} else {
			f.Err = nil
		}
	}
	m.run()
	m.equal()
	m.once()
	if m.runs[Parts] == 0 || m.taken == 0 || looks < 2 {
		t.Errorf("%d parts tasks, %d ranges taken back, %d looks", m.runs[Parts], m.taken, looks)
	}
}

// TestPartsOfOthersAreChecked: a part that is not what was acknowledged to the node that sent it is sent again.
func TestPartsOfOthersAreChecked(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	m.shareAtOnce()
	m.dst.Fail(memstore.Fault{Op: "parts", Do: func() {
		for _, u := range m.dst.Uploads {
			p := u.Parts[60]
			p.ETag, p.Data = "other", content(len(p.Data), 9)
			u.Parts[60] = p
		}
	}})
	m.run()
	m.equal()
	if n := m.dst.Writings["k#60"]; n != 2 || m.taken != 1 {
		t.Errorf("part 60 was sent %d times, %d ranges taken back", n, m.taken)
	}
}

// TestUploadGoneWhileShared: the object is copied by another upload.
func TestUploadGoneWhileShared(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	m.onPart(func(n int) {
		switch n {
		case 1:
			m.ask(Range)
		case 2:
			m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
		case 20:
			clear(m.dst.Uploads)
		}
	})
	m.run()
	m.equal()
}

// TestObjectFailsWhileShared: the upload is aborted, and what others do for it ends.
func TestObjectFailsWhileShared(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	m.shareAtOnce()
	m.dst.Fail(memstore.Fault{Op: "complete", Times: -1, Err: memstore.Error("complete", "k", store.Permanent, "no")})
	m.run()
	if len(m.done) != 1 || m.done[0] != record.Failed || m.totals.Failed != 1 || m.dst.Leftovers() != "" {
		t.Errorf("outcomes %v, counts %+v, left %s", m.done, m.totals, m.dst.Leftovers())
	}
}

// TestPartsTaskStops: a stop settles what is in flight and gives the rest back.
func TestPartsTaskStops(t *testing.T) {
	m := newShareModel(t, 1, 2, 60)
	stopped := false
	m.onPart(func(n int) {
		switch {
		case n == 1:
			m.ask(Range)
		case n == 2:
			m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
		case n > 10 && !stopped:
			m.mu.Lock()
			defer m.mu.Unlock()
			for _, task := range m.tasks {
				if task.Kind == Parts && task.held {
					close(task.stop)
					stopped = true
				}
			}
		}
	})
	m.run()
	m.equal()
	if !stopped {
		t.Error("nothing was stopped")
	}
}

// TestSharesAtRandom: requests, refusals, lost answers, deaths of owners and of others at random points; the object
// arrives equal, is counted once, and nothing is left behind.
func TestSharesAtRandom(t *testing.T) {
	shared, taken, whole, killed := 0, 0, 0, 0
	tested := func() bool { return shared > 0 && taken > 0 && whole > 0 && killed > 0 }
	first := seeds.For(t)
	for round := 0; round < 40 || !tested() && round < 1000; round++ { // chance may keep one of them waiting
		seed := first + uint64(round)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			m := newShareModel(t, seed, 1+int(seed%4), 60+int(seed%50))
			m.fates = true
			r := rand.New(rand.NewPCG(seed, 8))
			deaths := r.IntN(6)
			m.onPart(func(int) {
				runtime.Gosched() // With one busy core, the other nodes would never get a turn.
				kind := []Kind{Range, Parts}[r.IntN(2)]
				switch n := r.IntN(40); {
				case n < 20:
					m.ask(kind)
				case n < 22 && deaths > 0 && m.kill(kind):
					deaths--
					killed++
				case n == 23:
					m.dst.Faults[0].Err = memstore.Error("part", "k", store.Transient, "try again")
					return
				}
				m.dst.Faults[0].Err = nil
			})
			m.run()
			m.equal()
			shared, taken, whole = shared+m.shared, taken+m.taken, whole+m.whole
		})
	}
	if !tested() {
		t.Errorf("shared %d, taken back %d, sent by others %d, killed %d: nothing was tested", shared, taken, whole, killed)
	}
	t.Logf("shared %d, taken back %d, sent by others %d, killed %d", shared, taken, whole, killed)
}

// TestPartsTaskRefuses: a task that cannot be of this object.
func TestPartsTaskRefuses(t *testing.T) {
	for name, task := range map[string]Task{
		"beyond the end": {Line: 5, EndLine: 61},
		"empty":          {Line: 5, EndLine: 5},
		"negative":       {Line: -1, EndLine: 5},
	} {
		t.Run(name, func(t *testing.T) {
			m := newShareModel(t, 1, 1, 60)
			task.Kind, task.Parts = Parts, &PartsOf{Key: "k", UploadID: "u", PartSize: 100, Size: 5950}
			l := &oneAdvance{modelLedger: &modelLedger{m: m, id: 1}}
			err := m.nods[0].Run(t.Context(), m.job, task, request.NoLease{}, l)
			if err != nil || l.got.Parts == nil || l.got.Parts.Class != string(store.Permanent) {
				t.Errorf("Run() = %v, parts result = %+v; want nil and a result of class permanent", err, l.got.Parts)
			}
		})
	}
}

// oneAdvance keeps what a task reported.
type oneAdvance struct {
	*modelLedger
	got Advance
}

func (l *oneAdvance) Advance(_ context.Context, a Advance) (bool, error) {
	l.got = a
	return false, nil
}
