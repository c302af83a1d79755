package blame

import (
	"context"
	"maps"
)

// DenialsInARow is the number of consecutive denied keys after which the whole job is suspected.
const DenialsInARow = 100

// denials counts the keys for which one kind of request was denied since it last succeeded.
type denials struct {
	count   int
	probeAt int      // the count at which the job's permissions are probed
	checked bool     // the credentials have been checked
	inquiry *inquiry // nil unless one is running
}

// inquiry is one investigation, whose result all keys that are denied meanwhile share.
type inquiry struct {
	done  chan struct{}
	cause error
}

// Investigator looks for evidence that a denial concerns the whole job. It checks the credentials,
// and if probe is true, it also tries keys from all over the job. It returns the error that stops
// the job, or nil.
type Investigator func(probe bool) error

// Denial describes a request that was denied for a key.
type Denial struct {
	Kind Kind
	// Unexplained is true unless the store has said that valid credentials lack a permission.
	Unexplained bool
	// OfCopy is true if the destination has denied a request that a copy needs. Before the job's
	// first successful write, one such denial justifies the probes.
	OfCopy bool
}

// Denied records a denial. If the denials so far justify it, Denied calls investigate, and returns
// its result.
func (t *Tracker) Denied(ctx context.Context, denial Denial, investigate Investigator) error {
	t.mu.Lock()
	d := t.denialsOf(denial)
	d.count++
	if running := d.inquiry; running != nil {
		t.mu.Unlock()
		select {
		case <-running.done:
			return running.cause
		case <-ctx.Done():
			return nil
		}
	}
	probe := d.count >= d.probeAt
	if !probe && (d.checked || !denial.Unexplained) {
		t.mu.Unlock()
		return nil
	}
	own := &inquiry{done: make(chan struct{})}
	d.inquiry = own
	t.mu.Unlock()

	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		d.inquiry = nil
		if own.cause == nil && ctx.Err() == nil {
			d.checked = true
			if probe {
				d.probeAt = 2*d.count + DenialsInARow
			}
		}
		close(own.done)
	}()
	own.cause = investigate(probe)
	return own.cause
}

func (t *Tracker) denialsOf(denial Denial) *denials {
	kind := denial.Kind
	if t.denials[kind] == nil {
		if t.denials == nil {
			t.denials = map[Kind]*denials{}
		}
		t.denials[kind] = &denials{probeAt: DenialsInARow}
		if denial.OfCopy && t.written.Load() == nil {
			t.denials[kind].probeAt = 1
		}
		t.denied.Or(uint32(kind))
	}
	return t.denials[kind]
}

func (t *Tracker) forgetDenials(kinds Kind) {
	maps.DeleteFunc(t.denials, func(kind Kind, _ *denials) bool { return kind&kinds != 0 })
	t.denied.And(^uint32(kinds))
}
