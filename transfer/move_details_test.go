package transfer

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// detailsBench copies the objects key000, key001 and so on from a server whose subresources a test supplies.
type detailsBench struct {
	*moveBench
	tagRequests, annotationRequests atomic.Int64
	// These return the status and the body of the response for a key. A status of 0 leaves it to the server.
	tags, annotations func(key string) (int, string)
}

func noTags(string) (int, string) { return http.StatusOK, "<Tagging><TagSet/></Tagging>" }

func accessDenied(string) (int, string) {
	return http.StatusForbidden, "<Error><Code>AccessDenied</Code></Error>"
}

// annotated responds as in https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectAnnotations.html.
func annotated(keys ...string) func(string) (int, string) {
	return func(key string) (int, string) {
		entries := ""
		if slices.Contains(keys, key) {
			entries = "<AnnotationEntry><AnnotationName>summary</AnnotationName></AnnotationEntry>"
		}
		return http.StatusOK, "<ListObjectAnnotationsOutput><Annotations>" + entries + "</Annotations></ListObjectAnnotationsOutput>"
	}
}

func newDetailsBench(t *testing.T, objects int) *detailsBench {
	server, url := fakes3.Start(t, fakes3.Habits{})
	source := openBucket(t, url)
	for i := range objects {
		body := store.Body{Bytes: []byte(moveContent), Size: int64(len(moveContent))}
		if _, err := source.Put(t.Context(), fmt.Sprintf("key%03d", i), body, store.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	b := &detailsBench{moveBench: &moveBench{src: memstore.New(), dst: memstore.New()}, tags: noTags, annotations: annotated()}
	server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		var status int
		var body string
		switch key := path.Base(r.URL.Path); {
		case r.URL.Query().Has("tagging"):
			b.tagRequests.Add(1)
			status, body = b.tags(key)
		case r.URL.Query().Has("annotation"):
			b.annotationRequests.Add(1)
			status, body = b.annotations(key)
		}
		if status != 0 {
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}
		return status != 0
	})
	b.bench = newBench(t, source, b.dst)
	b.job.Move = moveBetween(b.src, b.dst)
	return b
}

// moveAll runs a pass and its move task, and returns the keys that stay and those that have lost a property.
func (b *detailsBench) moveAll(reason string) (kept, lossy []string) {
	b.t.Helper()
	b.copy()
	if _, err := b.one(&b.task); err != nil {
		b.t.Fatal(err)
	}
	for _, r := range b.records {
		switch {
		case r.Outcome == record.Unmoved && strings.Contains(r.Reason, reason):
			kept = append(kept, r.Key)
		case r.Outcome == record.Unmoved:
			b.t.Errorf("%s stays because %q, want %q", r.Key, r.Reason, reason)
		case r.Outcome == record.Moved && len(r.Lost) > 0:
			lossy = append(lossy, r.Key)
		}
	}
	slices.Sort(kept)
	return kept, lossy
}

func TestMoveKeepsObjectsWhoseTagsItMayNotRead(t *testing.T) {
	const objects = 12
	const advice = "tag; accept the loss with --accept-loss tag"
	b := newDetailsBench(t, objects)
	b.tags, b.job.Move.Remedies = accessDenied, map[string]string{"tag": "preserve.tags=true"}
	for run := 1; run <= 2; run++ { // The second run has to prove the copies.
		if kept, _ := b.moveAll(advice); len(kept) != objects || b.tagRequests.Load() > int64(run) {
			t.Fatalf("run %d keeps %d objects after %d requests for tags, want %d after one for each run", run, len(kept), b.tagRequests.Load(), objects)
		}
	}
	b.job.Move.AcceptLoss = []string{"tag"}
	if kept, lossy := b.moveAll(advice); len(kept) != 0 || len(lossy) != objects {
		t.Errorf("with the loss accepted, %q stay and %d objects report it, want none and %d", kept, len(lossy), objects)
	}
}

func TestMoveFindsTagsThatAreDeniedOnlyForSomeObjects(t *testing.T) {
	b := newDetailsBench(t, 4)
	var first atomic.Pointer[string]
	b.tags = func(key string) (int, string) {
		first.CompareAndSwap(nil, &key)
		if *first.Load() == key {
			return noTags(key)
		}
		return accessDenied(key)
	}
	if kept, _ := b.moveAll("--accept-loss tag"); len(kept) != 3 || slices.Contains(kept, *first.Load()) {
		t.Errorf("the move keeps %q, want all but %s", kept, *first.Load())
	}
}

func TestSampleOfAnnotations(t *testing.T) {
	const many = annotationSample + 20
	ignoresQuery := func(string) (int, string) { return 0, "" }
	notImplemented := func(string) (int, string) { return http.StatusNotImplemented, "" }
	copies := func(job *Job) { job.Same.AllKinds = false }
	moves := func(job *Job) { job.Move = new(Move) }
	for name, c := range map[string]struct {
		objects  int
		respond  func(string) (int, string)
		change   func(*Job)
		earlier  []string
		want     string // the features, and whether each object is checked
		requests int64
	}{
		"none":               {objects: 3, want: "[] false", requests: 3},
		"an empty source":    {want: "[] false"},
		"none in the sample": {objects: many, want: "[unsampled annotations] false", requests: annotationSample},
		"more may arrive":    {objects: 3, change: func(job *Job) { job.Watched = true }, want: "[unsampled annotations] false", requests: 3},
		"the first":          {objects: many, respond: annotated("key000"), want: "[annotation] true", requests: 1},
		"the last":           {objects: 3, respond: annotated("key002"), want: "[annotation] true", requests: 3},
		"found earlier":      {objects: 3, earlier: []string{"annotation"}, want: "[] true", requests: 3},
		"denied":             {objects: 3, respond: accessDenied, want: "[unreadable annotations] false", requests: 1},
		"query is ignored":   {objects: many, respond: ignoresQuery, want: "[] false", requests: 1},
		"not implemented":    {objects: many, respond: notImplemented, want: "[] false", requests: 1},
		"a plain copy":       {objects: 3, respond: annotated("key000"), change: copies, want: "[] false"},
		"a move":             {objects: 3, respond: annotated("key000"), change: moves, want: "[] false"},
	} {
		b := newDetailsBench(t, c.objects)
		b.job.Move, b.job.Same.AllKinds = nil, true
		if c.respond != nil {
			b.annotations = c.respond
		}
		if c.change != nil {
			c.change(b.job)
		}
		names := b.job.SampleAnnotations(t.Context(), c.earlier)
		got := fmt.Sprint(names, b.job.learned.Annotated.Load())
		if requests := b.annotationRequests.Load(); got != c.want || requests != c.requests {
			t.Errorf("%s: SampleAnnotations() gives %s after %d requests, want %s after %d", name, got, requests, c.want, c.requests)
		}
	}
}

func TestMoveKeepsAnnotatedObjects(t *testing.T) {
	b := newDetailsBench(t, 5)
	want := []string{"key000", "key003"}
	b.annotations = annotated(want...)
	if kept, _ := b.moveAll("--accept-loss annotation"); !slices.Equal(kept, want) {
		t.Errorf("the move keeps %q, want %q", kept, want)
	}
	b.job.Move.AcceptLoss = []string{store.LossAnnotation}
	if kept, lossy := b.moveAll(""); len(kept) != 0 || len(lossy) != len(want) {
		t.Errorf("with the loss accepted, %q stay and %q report it, want none and %q", kept, lossy, want)
	}
}

func TestMoveAsksForTheAnnotationsOfEachObject(t *testing.T) {
	const objects = 8
	status := func(code int) func(string) (int, string) { return func(string) (int, string) { return code, "" } }
	for name, c := range map[string]struct {
		respond   func(string) (int, string)
		kept      int
		supported bool
	}{
		"none":             {annotated(), 0, true},
		"denied":           {accessDenied, objects, true},
		"query is ignored": {status(0), 0, false},
		"not implemented":  {status(http.StatusNotImplemented), 0, false},
	} {
		b := newDetailsBench(t, objects)
		b.annotations = c.respond
		if kept, _ := b.moveAll("--accept-loss annotation"); len(kept) != c.kept {
			t.Errorf("%s: the move keeps %q, want %d objects", name, kept, c.kept)
		}
		switch requests := b.annotationRequests.Load(); {
		case c.supported && requests < objects:
			t.Errorf("%s: the move sent %d requests for annotations, want at least %d", name, requests, objects)
		case !c.supported && requests != 1:
			t.Errorf("%s: the move sent %d requests for annotations, want 1", name, requests)
		}
	}
}

func TestMigrationReportsAnnotatedObjects(t *testing.T) {
	b := newDetailsBench(t, 3)
	b.annotations, b.job.Move, b.job.Same.AllKinds = annotated("key001"), nil, true
	b.job.SampleAnnotations(t.Context(), nil)
	b.pass()
	for key, want := range map[string]bool{"key000": false, "key001": true} {
		if lost := b.record(key).Lost; slices.Contains(record.LossKinds(lost), store.LossAnnotation) != want {
			t.Errorf("%s has lost %q, want an annotation among them: %t", key, lost, want)
		}
	}
}
