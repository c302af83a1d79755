package transfer

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Only a request for each object shows whether it has annotations. A migration therefore reads a sample,
// and checks every object only if the sample has any. A move checks each object before it deletes it.

const (
	// annotationSample is the number of objects whose annotations are listed. They are spread over
	// the first annotationPage keys.
	annotationSample, annotationPage = 100, 1000
	// annotationWorkers is the number of concurrent requests for the sample.
	annotationWorkers = 8
	// annotationTimeout is the total time allowed for the sample.
	annotationTimeout = 30 * time.Second
)

// The names of features for a source that may have annotations.
const (
	unsampledAnnotations  = "unsampled annotations"  // the sample has none, but is not the whole source
	unreadableAnnotations = "unreadable annotations" // no object could be checked
)

// SampleAnnotations returns the name of the feature that the source's annotations amount to, if
// there is one. earlier holds the names that another node or an earlier pass has reported. It must
// be called before the job's first task, and does not retry its requests.
func (job *Job) SampleAnnotations(ctx context.Context, earlier []string) (names []string) {
	if !job.samplesAnnotations() || !mayHaveAnnotations(job.Source) {
		return nil
	}
	// The objects of the earlier sample may have been deleted since.
	job.learned.Annotated.Store(slices.Contains(earlier, store.LossAnnotation))
	ctx, cancel := context.WithTimeout(ctx, annotationTimeout)
	defer cancel()
	keys, complete := job.keysToSample(ctx)
	if !mayHaveAnnotations(job.Source) { // The listing may have been the first response.
		return nil
	}
	found, read, err := job.countAnnotated(ctx, keys)
	switch {
	case found > 0:
		job.learned.Annotated.Store(true)
		return []string{store.LossAnnotation}
	case errors.Is(err, errors.ErrUnsupported), job.learned.Annotated.Load():
		return nil
	case complete && read == len(keys):
		return nil
	case read == 0:
		return []string{unreadableAnnotations}
	}
	return []string{unsampledAnnotations}
}

// samplesAnnotations reports whether the job is a migration, whose source is retired but not deleted.
func (job *Job) samplesAnnotations() bool {
	isMigration := job.Same.AllKinds || job.KeepNewer
	return job.Type == TypeCopy && isMigration && job.Move == nil
}

func mayHaveAnnotations(s store.Source) bool {
	if renamed, ok := s.(interface{ Original() store.Source }); ok {
		s = renamed.Original()
	}
	annotator, ok := s.(store.Annotator)
	return ok && annotator.MayHaveAnnotations()
}

// keysToSample returns the keys of the sample, and whether they are all that the job will copy.
func (job *Job) keysToSample(ctx context.Context) (keys []string, complete bool) {
	isFixed := job.Histories == nil && !job.Watched // Older versions and later objects are not listed.
	if job.SingleKey != nil {
		return []string{*job.SingleKey}, isFixed
	}
	lister := job.Source.List(store.ListOptions{Page: annotationPage})
	defer lister.Close()
	page, err := lister.Next(ctx)
	if err == nil && len(page) < annotationPage {
		_, err = lister.Next(ctx)
	}
	page = slices.DeleteFunc(page, func(o store.Object) bool {
		return o.Kind != store.KindObject || job.Filter.KeyReason(o.Key) != ""
	})
	n := min(len(page), annotationSample)
	for i := range n {
		keys = append(keys, page[i*len(page)/n].Key)
	}
	return keys, isFixed && errors.Is(err, io.EOF) && n == len(page)
}

// countAnnotated returns the number of keys with annotations, and the number that could be read. It
// stops at once if the first request is denied or unsupported, and returns that error.
func (job *Job) countAnnotated(ctx context.Context, keys []string) (found, read int, err error) {
	reader, ok := job.Source.(store.TagACLReader)
	if !ok || len(keys) == 0 {
		return 0, 0, nil
	}
	var annotated, answered atomic.Int32
	check := func(key string) error {
		lost, err := reader.Detail(ctx, key, store.Details{Annotations: true}, new(store.Metadata))
		if err == nil || store.ClassOf(err) == store.NotFound {
			answered.Add(1)
		}
		if len(lost) > 0 {
			annotated.Add(1)
		}
		return err
	}
	if err := check(keys[0]); errors.Is(err, errors.ErrUnsupported) || store.IsDenied(err) {
		return 0, 0, err
	}
	var requests errgroup.Group
	requests.SetLimit(annotationWorkers)
	for _, key := range keys[1:] {
		if annotated.Load() == 0 {
			requests.Go(func() error { return check(key) })
		}
	}
	_ = requests.Wait() // An object that could not be read counts as unsampled.
	return int(annotated.Load()), int(answered.Load()), nil
}
