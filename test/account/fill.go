package account

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"
)

// Plan describes the account that Fill writes. Equal plans produce equal content.
type Plan struct {
	Seed     uint64
	Prefix   string // start of the bucket names; "" means "bucket-"
	Buckets  int
	Versions int // total number of versions and delete markers, divided evenly among the buckets
	// Kinds are given to the buckets in turn. Nil means Enabled, Locked, Suspended and Unversioned.
	Kinds     []Kind
	Multipart int      // number of buckets that get one additional version, uploaded in two parts
	Settings  []string // settings that buckets get at random, if the server supports them
	// NoNull omits null versions from the buckets that have histories.
	NoNull bool
	// Varied sets Writer.Varied, and calls VarySettings for each bucket.
	Varied bool
}

// Name returns the name of the bucket with index i.
func (p Plan) Name(i int) string {
	if p.Prefix == "" {
		return fmt.Sprintf("bucket-%03d", i)
	}
	return fmt.Sprintf("%s%03d", p.Prefix, i)
}

// Kind returns the kind of the bucket with index i.
func (p Plan) Kind(i int) Kind {
	if p.Kinds == nil {
		return []Kind{Enabled, Locked, Suspended, Unversioned}[i%4]
	}
	return p.Kinds[i%len(p.Kinds)]
}

// Fill creates the buckets of a plan and writes their histories and settings. Writes that replace a
// null version make the server hold slightly fewer versions than the plan has.
func (c *Client) Fill(ctx context.Context, p Plan) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for i := range p.Buckets {
		group.Go(func() error { return c.fillBucket(ctx, p, i) })
	}
	return group.Wait()
}

// phase is a number of writes under one versioning state.
type phase struct {
	kind   Kind
	writes int
}

// phases divides n writes so that null versions appear at the start, in the middle and at the end
// of histories.
func phases(kind Kind, n int, noNull bool) []phase {
	few := n / 8
	switch {
	case kind == Suspended && noNull:
		return []phase{{Enabled, n}, {Suspended, 0}}
	case kind == Suspended:
		return []phase{{Unversioned, few}, {Enabled, n - 4*few}, {Suspended, few}, {Enabled, few}, {Suspended, few}}
	case kind == Enabled && !noNull:
		return []phase{{Unversioned, few}, {Enabled, n - few}}
	}
	return []phase{{kind, n}}
}

func (c *Client) fillBucket(ctx context.Context, p Plan, i int) error {
	name, r := p.Name(i), rand.New(rand.NewPCG(p.Seed, uint64(i)))
	w := c.NewWriter(name, r)
	w.Varied = p.Varied
	for n, phase := range phases(p.Kind(i), (p.Versions+i)/p.Buckets, p.NoNull) {
		prepare := c.SetVersioning
		if n == 0 {
			prepare = c.CreateBucket
		}
		if err := prepare(ctx, name, phase.kind); err != nil {
			return err
		}
		if err := w.Write(ctx, phase.kind, phase.writes); err != nil {
			return err
		}
	}
	if i < p.Multipart {
		o := w.newObject(p.Kind(i), PartSize+1+r.IntN(1000))
		if _, err := c.Put(ctx, name, keyName(0), o); err != nil {
			return err
		}
	}
	if p.Varied {
		return c.VarySettings(ctx, name, p.Kind(i), r)
	}
	for _, setting := range p.Settings {
		if r.IntN(3) == 0 || setting == Retention && p.Kind(i) != Locked {
			continue
		}
		if err := c.SetSetting(ctx, name, setting, r.IntN(100)); err != nil {
			return err
		}
	}
	return nil
}

// Writer makes random changes to one bucket. It is not safe for concurrent use.
type Writer struct {
	// Varied gives some versions headers, a redirect, encryption, and the tags that the rules of
	// VarySettings depend on. The server must have a KMS.
	Varied bool

	client *Client
	bucket string
	rand   *rand.Rand
	latest []*Object // by key number; nil if the key is deleted
}

// NewWriter returns a writer for an existing bucket.
func (c *Client) NewWriter(bucket string, r *rand.Rand) *Writer {
	return &Writer{client: c, bucket: bucket, rand: r}
}

// Write makes n changes to the bucket, which must currently be of the given kind. A change adds a
// key, a new version, a version equal to the previous one, or a delete marker. It never adds two
// markers in a row, because servers differ on that. An unversioned bucket only gets new keys.
func (w *Writer) Write(ctx context.Context, kind Kind, n int) error {
	for range n {
		if err := w.change(ctx, kind); err != nil {
			return err
		}
	}
	return nil
}

func (w *Writer) change(ctx context.Context, kind Kind) error {
	key := len(w.latest)
	if key == 0 || kind == Unversioned || w.rand.IntN(4) == 0 {
		w.latest = append(w.latest, nil)
	} else {
		key = w.rand.IntN(key)
	}
	switch choice := w.rand.IntN(10); {
	case choice < 3 && w.latest[key] != nil:
		w.latest[key] = nil
		return w.client.Delete(ctx, w.bucket, keyName(key), "")
	case choice < 5 && w.latest[key] != nil: // Write the same object again.
	default:
		o := w.newObject(kind, []int{0, 1, 100, 100, 100, 100, 3000, 3000}[w.rand.IntN(8)])
		w.latest[key] = &o
	}
	_, err := w.client.Put(ctx, w.bucket, keyName(key), *w.latest[key])
	return err
}

// keyName returns the key with the given number. Some keys need URL encoding.
func keyName(n int) string {
	return fmt.Sprintf([]string{"k%d", "docs/k%d.txt", "docs/old/k%d", "a b+c/k%d é"}[n%4], n)
}

func (w *Writer) newObject(kind Kind, size int) Object {
	r := w.rand
	o := Object{Data: make([]byte, size), ContentType: []string{"text/plain", "image/png"}[r.IntN(2)]}
	for i := range o.Data {
		o.Data[i] = byte(r.Uint32())
	}
	if r.IntN(2) == 0 {
		o.Metadata = map[string]string{"owner": fmt.Sprint("team", r.IntN(100))}
	}
	if r.IntN(5) == 0 {
		o.Tags = map[string]string{"stage": fmt.Sprint("s", r.IntN(100))}
	}
	if w.Varied {
		vary(&o, r)
	}
	if kind != Locked {
		return o
	}
	o.Lock.LegalHold = r.IntN(4) == 0
	if r.IntN(2) == 0 {
		o.Lock.Mode = []string{"GOVERNANCE", "COMPLIANCE"}[r.IntN(2)]
		o.Lock.RetainUntil = time.Date(2090, time.January, 1+r.IntN(1000), 0, 0, 0, 0, time.UTC)
	}
	return o
}
