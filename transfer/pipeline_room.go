package transfer

import "github.com/bucketbrigade/brigade/transfer/internal/hosts"

// room is a permit for a small object and a slot, which are acquired before their key is known. That key
// may belong to another task of the job. It implements hosts.Room.
type room struct {
	owner *pipeline
	held  bool
}

// newRoom must be called while a key is parked, because the task is then still waiting for its workers.
func (p *pipeline) newRoom() hosts.Room {
	p.workers.Add(1)
	return &room{owner: p}
}

// Await implements hosts.Room.
func (r *room) Await() {
	p := r.owner
	anyKey := item{admission: p.small.requests.Admission()}
	entered, ready := p.tryAcquire(&anyKey)
	r.held = ready || p.acquire(p.parking.waiting, &anyKey, entered) == nil
}

// give passes the permit and the slot to an item. It returns false if the item has to wait for more.
func (r *room) give(it *item) bool {
	switch {
	case !r.held, it.admission != r.owner.small.requests.Admission():
		return false
	case it.reservation != nil, !it.claim.TryStart():
		return false
	}
	r.held = false
	return true
}

// release gives up the permit and the slot, if the room still has them.
func (r *room) release() {
	if p := r.owner; r.held {
		r.held = false
		p.engine.Slots.Release(p.job.ID)
		p.small.requests.Admission().Leave()
	}
}

// Close implements hosts.Room.
func (r *room) Close() {
	r.release()
	r.owner.workers.Done()
}
