package objectcopy

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partRules is a destination with limits that it does not declare. Sizes are in bytes, and 0 means no
// limit. The Habits of test/fakes/s3 name the servers that have such limits.
type partRules struct {
	memstore.Multipart
	maxParts          int
	smallest, largest int64
	codeTooLarge      string
	codeTooSmall      string
	preferred         int64
	explanation       string // follows the message for parts that are too small
	onPart            func() // may be nil
}

func rejection(op, code, format string, args ...any) error {
	return &store.Error{Op: op, Class: store.Permanent, Status: 400, Code: code, Err: fmt.Errorf(format, args...)}
}

func (s *partRules) PreferredPartSize() int64 { return s.preferred }

func (s *partRules) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if s.onPart != nil {
		s.onPart()
	}
	switch {
	case s.maxParts > 0 && n > s.maxParts:
		return store.Part{}, rejection("upload part", "InvalidArgument", "Part number must be an integer between 1 and %d, inclusive", s.maxParts)
	case s.largest > 0 && body.Size > s.largest:
		return store.Part{}, rejection("upload part", s.codeTooLarge, "invalid part size")
	}
	return s.Multipart.UploadPart(ctx, key, id, n, body)
}

func (s *partRules) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	if len(parts) > 1 && parts[0].Size < s.smallest {
		return store.Object{}, rejection("complete upload", s.codeTooSmall, "invalid part size%s", s.explanation)
	}
	return s.Multipart.CompleteUpload(ctx, key, id, parts, opts)
}

// newPartRulesBench returns a bench whose usual, common and smallest parts have 100, 50 and 30 bytes.
func newPartRulesBench(t *testing.T, rules *partRules) (b *copyBench, src *memstore.Store) {
	src, rules.Store = memstore.New(), memstore.New()
	rules.Caps.Scheme = "s3"
	b = newCopyBench(t, src, rules)
	b.node.Tuning.PartMin = 30
	return b, src
}

// fixedParts accepts only parts of the given size.
func fixedParts(size int64, codeTooLarge string) partRules {
	return partRules{smallest: size, largest: size, codeTooLarge: codeTooLarge, codeTooSmall: "InvalidPart"}
}

func TestLimitsOnPartsAreLearnedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		rules           partRules
		threshold, part int64 // the job's
		preferred       int64
		parts, wasted   int
		warning         string
	}{
		"no limit":              {parts: 15},
		"count":                 {rules: partRules{maxParts: 3}, parts: 3, wasted: 1, warning: "max_parts=3"},
		"count with job's size": {rules: partRules{maxParts: 3}, part: 60, parts: 3, wasted: 1, warning: "max_parts=3"},
		"fixed, too large":      {rules: fixedParts(50, "EntityTooLarge"), parts: 30, wasted: 1, warning: "part_size=50"},
		"fixed, invalid":        {rules: fixedParts(50, "InvalidArgument"), parts: 30, wasted: 1, warning: "part_size=50"},
		"fixed, own threshold":  {rules: fixedParts(50, "EntityTooLarge"), threshold: 500, parts: 30, wasted: 1, warning: "part_size=50"},
		"fixed and declared":    {rules: fixedParts(70, "InvalidArgument"), preferred: 70, parts: 22},
		"declared too small":    {rules: fixedParts(50, "EntityTooLarge"), preferred: 30, parts: 30, wasted: 1, warning: "part_size=50"},
		"declared too large":    {rules: fixedParts(50, "EntityTooLarge"), preferred: 300, parts: 30, wasted: 2, warning: "part_size=50"},
		"job overrides remote":  {preferred: 70, part: 300, parts: 5},
		"minimum":               {rules: partRules{smallest: 300, codeTooSmall: "EntityTooSmall"}, parts: 4, wasted: 1, warning: "part_size=400"},
	} {
		t.Run(name, func(t *testing.T) {
			c.rules.preferred = c.preferred
			b, src := newPartRulesBench(t, &c.rules)
			var log bytes.Buffer
			b.node.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			b.job.PartsFrom, b.job.PartSize = c.threshold, c.part
			for i, key := range []string{"a", "b", "c"} {
				src.Set(key, content(1500, 1))
				res := b.copy(t.Context(), src.Listed(key), nil)
				b.copied(res, src, c.rules.Store, key)
				if wasted := c.rules.Count("create") - (i + 1); wasted != c.wasted || res.Parts != c.parts {
					t.Errorf("%s has %d parts after %d wasted uploads, want %d and %d", key, res.Parts, wasted, c.parts, c.wasted)
				}
			}
			if lines := strings.Count(log.String(), "\n"); lines != min(c.wasted, 1) || !strings.Contains(log.String(), c.warning) {
				t.Errorf("the log is %q, want %d lines with %q", &log, min(c.wasted, 1), c.warning)
			}
			if open := len(c.rules.Uploads); open != 0 {
				t.Errorf("%d uploads are open, want none", open)
			}
		})
	}
}

func TestRejectedPartsNameARemedy(t *testing.T) {
	both := fixedParts(50, "EntityTooLarge")
	both.maxParts = 3
	for name, c := range map[string]struct {
		rules partRules
		part  int64 // the job's
		want  string
	}{
		"job's size is too large": {fixedParts(50, "EntityTooLarge"), 100, "; set multipart.part_size=50"},
		"job's size is invalid":   {fixedParts(50, "InvalidArgument"), 100, "requires, such as 50"},
		"job's size is too small": {partRules{smallest: 300, codeTooSmall: "EntityTooSmall"}, 100, "; set a larger multipart.part_size"},
		"unusual size":            {fixedParts(70, "InvalidArgument"), 0, "to the size that the server requires"},
		"sizes go in a circle":    {fixedParts(40, "EntityTooLarge"), 0, "to the size that the server requires"},
		"below the minimum":       {fixedParts(20, "EntityTooLarge"), 0, "(EntityTooLarge); the object cannot be divided into smaller parts"},
		"too few small parts":     {both, 0, "(EntityTooLarge); the object cannot be divided into smaller parts"},
	} {
		t.Run(name, func(t *testing.T) {
			b, src := newPartRulesBench(t, &c.rules)
			b.job.PartSize = c.part
			src.Set("k", content(1500, 1))
			res := b.copy(t.Context(), src.Listed("k"), nil)
			if res.Outcome != record.Failed || !strings.HasSuffix(res.Err.Error(), c.want) {
				t.Errorf("copy() = %s, %v, want a failure that ends with %q", res.Outcome, res.Err, c.want)
			}
			if learned := b.learned.rejections.parts.Size(); c.part > 0 && learned != 0 {
				t.Errorf("the job has selected parts of %d bytes, want only its own size", learned)
			}
		})
	}
}

func TestStatedSizeReplacesAGuess(t *testing.T) {
	const mib = 1 << 20
	rules := fixedParts(3*mib, "EntityTooLarge")
	rules.explanation = ": must be 3 MiB"
	b, src := newPartRulesBench(t, &rules)
	b.node.Tuning.PartSize, b.node.Tuning.PartUnit, b.node.Tuning.StreamBuffer = 4*mib, mib, mib
	src.Set("k", make([]byte, 7*mib))
	b.copied(b.copy(t.Context(), src.Listed("k"), nil), src, rules.Store, "k")
	if uploads := rules.Count("create"); uploads != 3 {
		t.Errorf("the copy took %d uploads, want 3, with parts of 4, 2 and 3 MiB", uploads)
	}
}

func TestUploadStopsWhenAnotherMeetsTheLimit(t *testing.T) {
	rules := new(partRules)
	b, src := newPartRulesBench(t, rules)
	rules.onPart = func() { b.learned.rejections.parts.LimitParts(3) }
	src.Set("k", content(15000, 1))
	res := b.copy(t.Context(), src.Listed("k"), nil)
	b.copied(res, src, rules.Store, "k")
	if res.Parts != 3 {
		t.Errorf("the copy has %d parts, want 3", res.Parts)
	}
}

func TestMigrationKeepsPartsDespiteTheRemotesSize(t *testing.T) {
	for migrates, want := range map[bool]int64{false: 70, true: 0} {
		rules := &partRules{preferred: 70}
		b, _ := newPartRulesBench(t, rules)
		b.job.Same.Wanted = migrates
		m := &multipart{copier: newCopier(b.env(b), Request{Source: &store.Object{}}), uploader: rules}
		if known, unknown := m.destinationPart(100), m.destinationPart(0); known != want || unknown != 70 {
			t.Errorf("migration %v: destinationPart(100), destinationPart(0) = %d, %d, want %d, 70", migrates, known, unknown, want)
		}
	}
}

func TestLargeRequestGetsOnlyAUsableRemedy(t *testing.T) {
	for size, want := range map[int]bool{45: false, 500: true} {
		src, dst := memstore.New(), memstore.New()
		b := newCopyBench(t, src, limitedRequests{memstore.Multipart{Store: dst}, 40})
		b.job.PartsFrom = 1000
		src.Set("k", content(size, 1))
		err := b.copy(t.Context(), src.Listed("k"), nil).Err
		if err == nil || strings.Contains(err.Error(), "multipart.threshold") != want {
			t.Errorf("copy of %d bytes = %v, want an error that names multipart.threshold: %v", size, err, want)
		}
	}
}

func TestPartsOfAStream(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct{ expected, preferred, memory, first, last int64 }{
		{0, 0, gib, 8 * mib, 124 * mib},
		{70 * mib, 0, gib, 8 * mib, 8 * mib},
		{20 * gib, 0, gib, 26 * mib, 26 * mib}, // fits in Swift's 1,000 parts
		{20 * gib, 0, 64 * mib, 16 * mib, 16 * mib},
		{500 * gib, 0, gib, 128 * mib, 128 * mib},
		{0, 6 * mib, gib, 6 * mib, 6 * mib},
	} {
		b, _ := newPartRulesBench(t, &partRules{preferred: c.preferred})
		b.node.Tuning.PartUnit = mib
		w := &streamWriter{Env: new(b.env(b)), stream: StreamRequest{ExpectedSize: c.expected, Memory: c.memory}}
		s := streamparts.NewSchedule(w.partLimits(partBounds{minSize: 5 * mib, maxSize: 5 * gib, maxParts: 10000}))
		if first, last := s.Size(0), s.Size(9999); first != c.first || last != c.last {
			t.Errorf("%+v: the first and last parts have %d and %d bytes", c, first, last)
		}
	}
}

func TestStatedLimitMustExplainTheRejection(t *testing.T) {
	const planned, declared = 15, 10000
	for stated, want := range map[int]int{0: declared, 1: 1, planned - 1: planned - 1, planned: declared, planned + 1: declared} {
		rules := new(partRules)
		b, _ := newPartRulesBench(t, rules)
		m := &multipart{copier: newCopier(b.env(b), Request{Source: &store.Object{}}), uploader: rules, plan: cutParts(1500, 100)}
		err := rejection("upload part", "InvalidArgument", "Part number must be an integer between 1 and %d, inclusive", stated)
		learned, limit := m.learnFromRejection(err), m.partBounds(rules).maxParts
		if explains := want < planned; learned != explains || limit != want || m.hasTooManyParts() != explains {
			t.Errorf("a stated limit of %d for %d parts: learnFromRejection() = %t, leaving a limit of %d; want %t and %d",
				stated, planned, learned, limit, explains, want)
		}
	}
}
