package access

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCompare(t *testing.T) {
	md5 := func(text string) store.Checksums { return checksum.Sum(checksum.Set{MD5: true}, []byte(text)) }
	uploaded := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	before, after := uploaded.Add(-time.Hour), uploaded.Add(time.Hour)
	const same, other = "same", "diff"
	tests := map[string]struct {
		src     store.Object
		content string // "" if the source must not be read
		how     Comparison
		bare    bool // the listing has no checksum
		want    compare.Result
		by      string
	}{
		"older source":              {src: store.Object{ModTime: before}, content: same, want: compare.Equal, by: "md5"},
		"changed in a slow upload":  {src: store.Object{ModTime: before, Written: before}, content: other, want: compare.Differs},
		"other multipart source":    {src: store.Object{ModTime: before, Sums: store.Checksums{PartsMD5: "ab-2"}}, content: other, want: compare.Differs},
		"older, compared by time":   {src: store.Object{ModTime: before}, how: Comparison{Rule: "mtime"}, want: compare.Equal},
		"recent, compared by time":  {src: store.Object{ModTime: uploaded}, how: Comparison{Rule: "mtime"}, content: other, want: compare.Differs},
		"older, no listed checksum": {src: store.Object{ModTime: before}, bare: true, want: compare.Equal},
		"checksum rule, none known": {src: store.Object{ModTime: before}, how: Comparison{Rule: "checksum"}, bare: true, want: compare.Differs},
		"etag rule, none known":     {src: store.Object{ModTime: before}, how: Comparison{Rule: "etag"}, bare: true, want: compare.Differs},
		"no time and no checksum":   {bare: true, want: compare.Differs},
		"moved in, no checksum":     {src: store.Object{ModTime: before, Written: after}, bare: true, want: compare.Differs},
		"older, only its checksum":  {src: store.Object{ModTime: before, Sums: md5(same)}, bare: true, want: compare.Equal},
		"newer file":                {src: store.Object{ModTime: after, Written: after}, want: compare.Differs},
		"newer source":              {src: store.Object{ModTime: after}, want: compare.Differs},
		"destination's clock ahead": {src: store.Object{ModTime: before}, how: Comparison{Skew: 2 * time.Hour}, want: compare.Differs},
		"changed during the upload": {src: store.Object{ModTime: uploaded.Add(-time.Second)}, content: other, want: compare.Differs},
		"moved into place":          {src: store.Object{ModTime: before, Written: after}, content: other, want: compare.Differs},
		"chmod":                     {src: store.Object{ModTime: before, Written: after}, content: same, want: compare.Equal, by: "md5"},
		"dated in the future":       {src: store.Object{ModTime: after, Written: before}, content: same, want: compare.Equal, by: "md5"},
		"no time":                   {content: other, want: compare.Differs},
		"times prove nothing":       {src: store.Object{ModTime: before}, how: Comparison{Rule: "mtime", Unverified: true}, content: other, want: compare.Differs},
		"same checksum":             {src: store.Object{ModTime: after, Sums: md5(same)}, want: compare.Equal, by: "md5"},
		"other checksum":            {src: store.Object{ModTime: before, Sums: md5(other)}, want: compare.Differs},
		"same link":                 {src: store.Object{Kind: store.KindSymlink, Target: same, ModTime: after}, want: compare.Equal, by: "md5"},
		"other link":                {src: store.Object{Kind: store.KindSymlink, Target: other, ModTime: before}, want: compare.Differs},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			dst := store.Object{Size: 4, ModTime: uploaded, Sums: md5(same)}
			dst.Sums.Provisional, tt.src.Size = true, 4
			if tt.bare {
				dst.Sums = store.Checksums{}
			}
			tt.how.Hash = func(context.Context, *store.Object, store.Checksums) (store.Checksums, error) {
				if tt.content == "" {
					t.Error("Compare read the source, want no read")
				}
				return md5(tt.content), nil
			}
			got, err := tt.how.Compare(t.Context(), &tt.src, &dst)
			if err != nil || got.Result != tt.want || got.By != tt.by {
				t.Errorf("Compare() = %v by %q, %v, want %v by %q", got.Result, got.By, err, tt.want, tt.by)
			}
		})
	}
}

func TestCompareUnusualListings(t *testing.T) {
	old, parts := time.Unix(1, 0), store.Checksums{PartsMD5: "ab-2"}
	sums := checksum.Sum(checksum.Set{MD5: true}, []byte("same"))
	for name, c := range map[string]struct {
		src, dst store.Object
		readErr  error
		want     compare.Result
	}{
		"other size":     {store.Object{Size: 3, ModTime: old}, store.Object{Size: 4, ModTime: time.Now()}, nil, compare.Differs},
		"empty":          {store.Object{}, store.Object{}, nil, compare.Equal},
		"no upload time": {store.Object{Size: 4, ModTime: old}, store.Object{Size: 4, Sums: sums}, nil, compare.Equal},
		"failed read":    {store.Object{Size: 4}, store.Object{Size: 4, Sums: sums}, io.ErrUnexpectedEOF, compare.Differs},
		"other parts":    {store.Object{Size: 4, ModTime: old}, store.Object{Size: 4, ModTime: time.Now(), Sums: parts}, nil, compare.Differs},
	} {
		how := Comparison{Hash: func(context.Context, *store.Object, store.Checksums) (store.Checksums, error) { return sums, c.readErr }}
		if got, err := how.Compare(t.Context(), &c.src, &c.dst); got.Result != c.want || !errors.Is(err, c.readErr) {
			t.Errorf("%s: Compare() = %v, %v, want %v, %v", name, got.Result, err, c.want, c.readErr)
		}
	}
}
