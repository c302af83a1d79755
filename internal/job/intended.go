package job

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// excludeIntended makes a job's filter exclude the keys that its patterns name by a longer path, such as
// BUCKET/KEY. Only such a pattern costs a request.
func (a *Env) excludeIntended(ctx context.Context, job *transfer.Job, spec *fsm.Spec) (err error) {
	if strings.HasPrefix(spec.Source.URL, store.ListScheme+":") {
		return nil
	}
	var listErr error
	known := map[string]bool{}
	job.Filter.Intended, err = conf.IntendedPatterns(spec, func(dir string) bool {
		if _, asked := known[dir]; !asked && listErr == nil {
			known[dir], listErr = a.hasKeysBelow(ctx, job.Source, dir)
		}
		return known[dir]
	})
	return cmp.Or(listErr, err)
}

// hasKeysBelow reports whether a store lists a key below dir. It returns false if the store cannot list
// from there.
func (a *Env) hasKeysBelow(ctx context.Context, in store.Source, dir string) (bool, error) {
	requests := a.Requests(in)
	pager := listing.NewPager(requests.Source(), store.ListOptions{From: store.Next(dir + "/"), To: dir + "0", Page: 1})
	defer pager.Close()
	o, err := pager.Peek(ctx)
	if errors.Is(err, store.ErrListOrder) {
		return false, nil
	}
	return o != nil && strings.HasPrefix(o.Key, dir+"/"), ignoreDenied(err)
}
