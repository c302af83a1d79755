package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func (s *extraScene) moves() { s.job.Deletes, s.job.Move = nil, moveBetween(s.src, s.dst) }

func TestWhichRecordsNominateTheirSource(t *testing.T) {
	for _, c := range []struct {
		key                string
		outcome            record.Outcome
		skipsFolders, want bool
	}{
		{"k", record.Copied, true, true}, {"k", record.Skipped, false, true},
		{"k", record.Failed, false, false}, {"k", record.Filtered, false, false},
		{"d/", record.Copied, false, true}, {"d/", record.Copied, true, false},
	} {
		if got := nominates(&record.Record{Key: c.key, Outcome: c.outcome}, c.skipsFolders); got != c.want {
			t.Errorf("nominates(%+v) = %t", c, got)
		}
	}
	for v, want := range map[*Preview]bool{
		{Action: "copy"}: true, {Action: "skip"}: true, {Action: "delete"}: false,
		{Action: "copy", Refused: true}: false, {Action: "copy", Fails: true}: false,
	} {
		if got := v.endsWithCopy(); got != want {
			t.Errorf("endsWithCopy(%+v) = %t, want %t", v, got, want)
		}
	}
}

func TestOverlapIsVisible(t *testing.T) {
	for name, c := range map[string]struct {
		job  *Job
		want bool
	}{
		"two disks":   {&Job{}, false},
		"nested":      {&Job{Stores: Stores{Nested: true}}, true},
		"one bucket":  {&Job{Stores: Stores{SourceBucketName: "a", DestinationBucketName: "a"}}, true},
		"two buckets": {&Job{Stores: Stores{SourceBucketName: "a", DestinationBucketName: "b"}}, false},
		"two hosts":   {&Job{Stores: Stores{SourceBucketName: "a", DestinationBucketName: "a", SourceEndpoint: "x"}}, false},
	} {
		if got := (moveEnv{&taskRun{taskEnv: &taskEnv{job: c.job}}}).OverlapIsVisible(); got != c.want {
			t.Errorf("%s: OverlapIsVisible() = %t, want %t", name, got, c.want)
		}
	}
}

func TestPreviewOfAMove(t *testing.T) {
	type x = *extraScene
	for name, c := range map[string]struct {
		change extraStep
		v      Preview
		reads  int64
	}{
		"a new copy":       {nil, Preview{Action: "copy"}, 2},
		"an existing copy": {nil, Preview{Action: "skip", Present: true}, 3},
		"with tags":        {taggedBucket{}.asSource, Preview{Action: "copy"}, 3},
		"a failure":        {nil, Preview{Action: "copy", Fails: true}, 0},
		"protected":        {x.excludesIt, Preview{Action: "copy", Key: extraKey}, 0},
		"no move":          {func(s x) { s.job.Move = nil }, Preview{Action: "copy"}, 0},
	} {
		s, _ := newExtraScene(t, x.moves, c.change)
		var got Preview
		err := s.job.previewMoves(func(v Preview) error { got = v; return nil })(c.v)
		if err != nil || got.Effort.Reads != c.reads {
			t.Errorf("%s: previewMoves() = %v with %d requests at the source, want %d", name, err, got.Effort.Reads, c.reads)
		}
	}
}

func TestSourceKeepsVersions(t *testing.T) {
	for bucket, want := range map[store.BucketInspector]bool{nil: false, bucketWith(0): false, bucketWith(store.FeatureVersions): true} {
		_, run := newExtraScene(t, func(s *extraScene) { s.job.SourceBucket = bucket })
		if got := (moveEnv{run}).SourceKeepsVersions(t.Context()); got != want {
			t.Errorf("SourceKeepsVersions() = %t for the features %v, want %t", got, bucket, want)
		}
	}
}

func TestOnlyAMoveWithoutHandoffSuggestsIt(t *testing.T) {
	for m, want := range map[*Move]string{nil: "", {}: move.HandoffHint, {MoveOptions: MoveOptions{Handoff: true}}: ""} {
		if got := (&Job{Options: Options{Move: m}}).withHandoffHint(""); got != want {
			t.Errorf("withHandoffHint() = %q, want %q", got, want)
		}
	}
}

func copyHas(f store.Features) extraStep {
	return func(s *extraScene) { s.dst.Objects[extraKey].Features = f }
}

func TestCanRemoveTemp(t *testing.T) {
	type x = *extraScene
	hidden, recent := toBucket(hiddenBucket{}), func(s x) { s.putAt(s.dst, extraKey, time.Now()) }
	for name, c := range map[string]struct {
		change extraStep
		want   bool
	}{
		"a plain bucket":         {toBucket(bucketWith(0)), true},
		"versions":               {toBucket(bucketWith(store.FeatureVersions)), false},
		"a recent plain object":  {inOrder(hidden, recent), true},
		"a recent version":       {inOrder(hidden, recent, copyHas(store.FeatureVersions)), false},
		"an old plain object":    {hidden, false},
		"deletions are denied":   {destinationFails("delete", "", store.Auth), false},
		"deletions are rejected": {destinationFails("delete", "", store.Permanent), false},
		"a disk is not asked":    {inOrder(x.diskDestination, destinationFails("delete", "", store.Auth)), true},
	} {
		_, run := newExtraScene(t, x.moves, c.change)
		if got, err := (moveEnv{run}).CanRemoveTemp(t.Context(), extraKey); got != c.want || err != nil {
			t.Errorf("%s: CanRemoveTemp() = %t, %v; want %t", name, got, err, c.want)
		}
	}
}

// taggedBucket gives each object a tag with the given value, unless that is "".
type taggedBucket struct {
	*memstore.Store
	value  string
	counts bool
}

func (b taggedBucket) StatCountsTags() bool { return b.counts }

func (b taggedBucket) Detail(ctx context.Context, key string, want store.Details, into *store.Metadata) ([]store.Loss, error) {
	_, err := b.Enter(ctx, "tags", key)
	if err == nil && want.Tags && b.value != "" {
		into.Tags = map[string]string{"name": b.value}
	}
	return nil, err
}

func (b taggedBucket) asSource(s *extraScene) {
	b.Store, s.src.Caps.Tags = s.src, true
	s.job.Source = b
}

func (b taggedBucket) asDestination(s *extraScene) {
	b.Store, s.dst.Caps.Tags = s.dst, true
	s.job.Destination = b
}

func TestMoveFindsMissingTagsAndLocks(t *testing.T) {
	type x = *extraScene
	tagged, counting := taggedBucket{value: "a"}, taggedBucket{counts: true}
	for name, c := range map[string]struct {
		change      extraStep
		features    store.Features
		lost, reads int
		fails       bool
	}{
		"no tags":               {change: taggedBucket{}.asSource, reads: 2},
		"a store without tags":  {change: inOrder(tagged.asSource, func(s x) { s.src.Caps.Tags = false })},
		"Stat shows none":       {change: counting.asSource},
		"only Stat shows some":  {change: counting.asSource, features: store.FeatureTags, lost: 1, reads: 2},
		"tags":                  {change: tagged.asSource, lost: 1, reads: 2},
		"the copy has them":     {change: inOrder(tagged.asSource, tagged.asDestination), features: store.FeatureTags, reads: 2},
		"the copy has others":   {change: inOrder(tagged.asSource, taggedBucket{value: "b"}.asDestination), lost: 1, reads: 2},
		"preserved":             {change: inOrder(tagged.asSource, func(s x) { s.job.Keep.Tags = true }), reads: 1},
		"denied":                {change: inOrder(tagged.asSource, sourceFails("tags", "", store.Auth)), reads: 2},
		"rejected":              {change: inOrder(tagged.asSource, sourceFails("tags", "", store.Permanent)), reads: 2},
		"deleted":               {change: inOrder(tagged.asSource, sourceFails("tags", "", store.NotFound)), reads: 2, fails: true},
		"a legal hold":          {features: store.FeatureLegalHold, lost: 1},
		"the copy has the hold": {change: func(s x) { s.o.Features = store.FeatureLegalHold }, features: store.FeatureLegalHold},
	} {
		s, run := newExtraScene(t, x.moves, c.change)
		lost, err := run.job.rules().MissingFeatures(t.Context(), run.requests, &store.Object{Key: extraKey, Features: c.features}, s.o)
		_, _, readErr := moveEnv{run}.ReadDetails(t.Context(), run.requests.Source(), extraKey, c.features == store.FeatureTags)
		if (err != nil) != c.fails || (readErr != nil) != c.fails {
			t.Errorf("%s: missingFeatures() = %v and ReadDetails() = %v, want errors: %t", name, err, readErr, c.fails)
		}
		if reads := s.src.Count("tags"); len(lost) != c.lost || reads != c.reads {
			t.Errorf("%s: the losses are %v after %d reads, want %d after %d", name, lost, reads, c.lost, c.reads)
		}
	}
}
