package request

import (
	"context"
	"slices"
	"sync"
)

// Retrying holds the latest error of each operation that Client.Retry is repeating. Such an error is
// not returned for minutes, during which nothing else explains why its job makes no progress. The zero
// value is ready to use, and it is safe for concurrent use.
type Retrying struct {
	mu         sync.Mutex
	operations []*retriedOperation // in the order of their first failures
}

// retriedOperation is an entry of Retrying.
type retriedOperation struct {
	job string
	err error
}

// retryScope is the value that Track adds to a context, and its zero value is the key.
type retryScope struct {
	set *Retrying
	job string
}

// Track returns a context whose operations are recorded under a job's ID.
func (r *Retrying) Track(ctx context.Context, job string) context.Context {
	return context.WithValue(ctx, retryScope{}, retryScope{r, job})
}

// Errors returns the latest error of each job's oldest operation, keyed by job ID.
func (r *Retrying) Errors() map[string]error {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string]error{}
	for _, op := range slices.Backward(r.operations) {
		all[op.job] = op.err
	}
	return all
}

// retryReport connects one call of Client.Retry to the Retrying of its context, if there is one.
type retryReport struct {
	set   *Retrying
	entry *retriedOperation // nil until an attempt has failed
}

// failed records the error of an attempt that will be repeated.
func (p *retryReport) failed(ctx context.Context, err error) {
	scope, tracked := ctx.Value(retryScope{}).(retryScope)
	if !tracked {
		return
	}
	scope.set.mu.Lock()
	defer scope.set.mu.Unlock()
	if p.entry == nil {
		p.set, p.entry = scope.set, &retriedOperation{job: scope.job}
		p.set.operations = append(p.set.operations, p.entry)
	}
	p.entry.err = err
}

// end removes the operation's entry.
func (p *retryReport) end() {
	if p.entry == nil {
		return
	}
	p.set.mu.Lock()
	defer p.set.mu.Unlock()
	p.set.operations = slices.DeleteFunc(p.set.operations, func(op *retriedOperation) bool { return op == p.entry })
}
