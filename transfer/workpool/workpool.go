// Package workpool runs items of work concurrently on as few goroutines as possible.
//
// A Pool behaves like a go statement for each item: an item never waits for another one to finish.
// However, it wakes only one worker at a time, and that worker wakes the next when it takes an item.
// If the processors are busy and the items do not block, one worker therefore runs many of them in a
// row, and its stack stays in the cache. General-purpose pools hand each item to a worker of its own.
//
// This package is not a supported API; only api/client is.
package workpool

import "sync"

// maxIdle limits the idle workers of a pool, and therefore the memory for their stacks.
const maxIdle = 128

// Pool calls a function for each item that is added to it. It is safe for concurrent use.
type Pool[T any] struct {
	run func(T)

	mu     sync.Mutex
	queue  []T             // the items that no worker has taken yet, oldest first
	idle   []chan struct{} // wakes each idle worker; the last one ran most recently
	waking bool            // a worker has been woken or started, and has yet to check the queue
	closed bool
}

// New returns a Pool that calls run for each item. It must be closed.
func New[T any](run func(T)) *Pool[T] { return &Pool[T]{run: run} }

// Add starts work on an item. It does not block.
func (p *Pool[T]) Add(item T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, item)
	p.wakeWorker()
}

// Close makes the workers exit as soon as they are idle, and does not wait for them. The items that
// have been added still run.
func (p *Pool[T]) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, wake := range p.idle {
		close(wake)
	}
	p.idle, p.closed = nil, true
}

// wakeWorker ensures that a worker is on its way if items are queued. The caller must hold p.mu.
func (p *Pool[T]) wakeWorker() {
	if p.waking || len(p.queue) == 0 {
		return
	}
	p.waking = true
	if last := len(p.idle) - 1; last >= 0 {
		p.idle[last] <- struct{}{}
		p.idle = p.idle[:last]
		return
	}
	go p.work()
}

// work is the body of a worker.
func (p *Pool[T]) work() {
	wake := make(chan struct{}, 1)
	for p.drain(wake) {
		if _, ok := <-wake; !ok {
			return
		}
	}
}

// drain runs items until the queue is empty. It then registers the worker as idle, or returns false
// if the worker should exit.
func (p *Pool[T]) drain(wake chan struct{}) bool {
	p.mu.Lock()
	p.waking = false
	for len(p.queue) > 0 {
		item := p.queue[0]
		clear(p.queue[:1])
		p.queue = p.queue[1:]
		p.wakeWorker() // the item may block
		p.mu.Unlock()
		p.run(item)
		p.mu.Lock()
	}
	defer p.mu.Unlock()
	if p.closed || len(p.idle) == maxIdle {
		return false
	}
	p.idle = append(p.idle, wake)
	return true
}
