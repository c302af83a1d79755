package objectcopy

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// tagDenier is a source whose credentials may not read tags.
type tagDenier struct{ memKeeper }

func (tagDenier) Detail(_ context.Context, key string, _ store.Details, _ *store.Metadata) ([]store.Loss, error) {
	return nil, memstore.Error("get tags", key, store.Auth, "access denied")
}

// tagCounter is a source that knows of tags, but cannot list them.
type tagCounter struct{ memKeeper }

func (tagCounter) Detail(context.Context, string, store.Details, *store.Metadata) ([]store.Loss, error) {
	return []store.Loss{{What: "tag", Reason: "unsupported"}}, nil
}

// tagRefuser is a destination that refuses uploads with tags, unless refusal is empty.
type tagRefuser struct {
	keepingCopier
	from    store.Source
	refusal store.Class
}

func (tagRefuser) CanCopyFrom(store.Source) bool { return true }

func (s tagRefuser) CopyPart(ctx context.Context, c store.PartCopy) (store.Part, error) {
	c.Source = s.from
	return s.keepingCopier.CopyPart(ctx, c)
}

func (s tagRefuser) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	if len(opts.Meta.Tags) > 0 && s.refusal != "" {
		refusal := &store.Error{Op: "create upload", Key: key, Class: s.refusal, Status: 400}
		if s.refusal == store.Auth {
			refusal.Status = 403
			refusal = new(store.Permissions).Deny(refusal)
		}
		return "", refusal
	}
	return s.keepingCopier.CreateUpload(ctx, key, opts)
}

func TestMultipartServerSideCopyKeepsTags(t *testing.T) {
	for name, tc := range map[string]struct {
		unreadable bool
		unlisted   bool
		refusal    store.Class
		tags       map[string]string
		lost       []string
	}{
		"allowed":      {tags: map[string]string{"t": "v"}},
		"read denied":  {unreadable: true, lost: []string{"tag: the source's tags, if any, could not be read: auth"}},
		"not listed":   {unlisted: true, lost: []string{"tag: unsupported"}},
		"write denied": {refusal: store.Auth, lost: []string{`tag: rejected by the destination: auth`}},
		"invalid":      {refusal: store.Permanent, lost: []string{`tag: rejected by the destination`}},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			rich(src, 1500)
			var from store.Source = memKeeper{memstore.Multipart{Store: src}}
			if tc.unreadable {
				from = tagDenier{memKeeper{memstore.Multipart{Store: src}}}
			}
			if tc.unlisted {
				from = tagCounter{memKeeper{memstore.Multipart{Store: src}}}
			}
			to := keepingCopier{memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1000}, memKeeper{memstore.Multipart{Store: dst}}}
			b := newCopyBench(t, from, tagRefuser{to, src, tc.refusal})
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src, dst, "k")
			if res.How != "server-side" || res.Parts == 0 {
				t.Fatalf("copied as %q in %d parts, want a multipart server-side copy", res.How, res.Parts)
			}
			if got := dst.Objects["k"].Meta.Tags; !maps.Equal(got, tc.tags) {
				t.Errorf("the copy has tags %v, want %v", got, tc.tags)
			}
			if got := record.LossLines(res.Lost); !slices.Equal(got, tc.lost) {
				t.Errorf("the copy lost %q, want %q", got, tc.lost)
			}
		})
	}
}
