package md5lanes

import (
	"hash"
	"runtime"
	"sync"
	"time"
)

// scheduler decides which group hashes a write, and how long the write may wait for others.
type scheduler struct {
	kernels *kernelTable
	// wide uses the least CPU time. narrow is for streams that are limited by hashing. It fills only
	// as many lanes as run at full speed, and is used while there are cores to spare.
	wide, narrow group
	// chains hashes the active chains in lockstep.
	chains group
	active activeChains
	small  smallBatcher
	lanes  sync.Pool
}

// shared returns the scheduler for all streams of the process, or nil if the processor has no
// kernels or one of them fails its self-test.
var shared = sync.OnceValue(func() *scheduler {
	kernels := supportedKernels()
	if len(kernels) == 0 {
		return nil
	}
	for _, k := range kernels {
		if !k.selfTest() {
			return nil
		}
	}
	return newScheduler(newKernelTable(kernels, timeKernels(kernels)), runtime.GOMAXPROCS(0))
})

func newScheduler(kernels *kernelTable, cores int) *scheduler {
	return &scheduler{
		kernels: kernels,
		wide:    group{kernels: kernels, width: maxLanes, cores: cores, target: 1},
		narrow:  group{kernels: kernels, width: kernels.fullSpeed, cores: cores, target: 1},
		chains:  group{kernels: kernels, width: maxLanes, cores: cores, target: 1, lockstep: true},
		small:   smallBatcher{kernels: kernels},
		lanes:   sync.Pool{New: func() any { return newLane() }},
	}
}

// add writes p, which must be whole blocks, to the crypto/md5 hash h, which must have no partial
// block buffered.
func (s *scheduler) add(h hash.Hash, p []byte, pace *pace) {
	l, now := s.lanes.Get().(*lane), time.Now()
	patience, hashBound := pace.next(now, len(p))
	l.state, l.left, l.due = l.saved.load(h), p, now.Add(patience)
	l.peers, l.last = 0, pace.last
	if pace.chain != 0 {
		l.peers = s.active.add(pace.chain, now)
	}
	s.choose(hashBound, l.peers).hash(l, now)
	if err := l.saved.store(h, l.state, len(p)); err != nil {
		panic(err) // cannot fail for a state that the hash itself marshaled
	}
	pace.last, l.left = l.finished, nil
	s.lanes.Put(l)
}

// choose returns the group for a write. chains is the number of active chains, or 0 if the stream
// is not a chain. Narrow batches may use half of the cores.
func (s *scheduler) choose(hashBound bool, chains int) *group {
	narrowLanes := s.narrow.width * max(1, s.narrow.cores/2)
	fasterIfSplit := chains > s.narrow.width && chains <= narrowLanes
	if chains > 1 && !fasterIfSplit {
		return &s.chains
	}
	streams := int(s.wide.size.Load() + s.narrow.size.Load() + s.chains.size.Load())
	if hashBound && s.narrow.width < s.wide.width && streams < narrowLanes {
		return &s.narrow
	}
	return &s.wide
}

const (
	// timePerByte is roughly the time that one stream takes on its own.
	timePerByte = 2 * time.Nanosecond
	// The first write of a stream waits for up to firstWaitFactor times as long as it would take on
	// its own, but no longer than maxFirstWait. Later writes wait no longer than maxWait.
	firstWaitFactor = 8
	maxFirstWait    = 10 * time.Millisecond
	maxWait         = 50 * time.Millisecond
	// A chain waits for up to chainWaitFactor times its idle time. Its data keeps arriving meanwhile,
	// so the wait uses up idle time, and shrinks before the hash becomes the bottleneck.
	chainWaitFactor = 4
)

// pace tracks how long a stream spends between writes, usually waiting for I/O.
type pace struct {
	chain chainID       // if not zero, the stream's I/O continues during a write; see NewChain
	last  time.Time     // when the previous write was finished; zero before the first one
	idle  time.Duration // the moving average of the time between writes
}

// next returns how long a write of n bytes may wait for other streams. It also reports whether the
// stream spends more time on hashing than on anything else.
func (p *pace) next(now time.Time, n int) (patience time.Duration, hashBound bool) {
	alone := time.Duration(n) * timePerByte
	if p.last.IsZero() && p.chain == 0 {
		patience = min(firstWaitFactor*alone, maxFirstWait)
		p.idle = patience
		return patience, false
	}
	var idle time.Duration
	if !p.last.IsZero() {
		idle = min(now.Sub(p.last), 4*maxWait)
	}
	if p.chain != 0 {
		p.idle += (idle - p.idle) / 4
		return min(chainWaitFactor*p.idle, maxWait), p.idle < alone
	}
	// A socket accepts several writes at once and then blocks, so average over many of them.
	p.idle += (idle - p.idle) / 16
	return min(p.idle/2, maxWait), p.idle < alone
}
