package transfer

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFingerprintCoversEachProperty(t *testing.T) {
	job, plain, none := &Job{}, &store.Object{}, &store.Metadata{}
	tags := func(value string) *store.Metadata { return &store.Metadata{Tags: map[string]string{"a": value}} }
	unpreserved := job.rules().Fingerprint(plain, 0, tags("1"))
	job.Keep.Tags = true
	prints := []string{
		job.rules().Fingerprint(plain, 0, none), job.rules().Fingerprint(plain, 0, tags("1")), job.rules().Fingerprint(plain, 0, tags("2")),
		job.rules().Fingerprint(plain, store.FeatureLegalHold, none), job.rules().Fingerprint(plain, 0, &store.Metadata{Access: store.AccessPublicRead}),
		job.rules().Fingerprint(&store.Object{ModTime: time.Unix(1, 0)}, 0, none),
		job.rules().Fingerprint(&store.Object{Meta: &store.Metadata{ContentType: "a"}}, 0, none),
	}
	if prints[0] != unpreserved || !strings.HasSuffix(prints[1], move.WithTags) {
		t.Errorf("fingerprint() = %q, and %q for tags that are not preserved; want only preserved tags marked", prints[:2], unpreserved)
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(prints))); len(distinct) != len(prints) {
		t.Errorf("fingerprint() = %q, want them all to differ", prints)
	}
}

// approvingWith is an objectcopy.Replacer that leaves Approve to a function.
type approvingWith struct {
	*replacer
	approve func(objectcopy.Overwrite) error
}

func (a approvingWith) Approve(_ context.Context, o objectcopy.Overwrite) (objectcopy.Approval, error) {
	return objectcopy.Approval{}, a.approve(o)
}

func TestMoveReplacesNothingWithAnOutdatedRead(t *testing.T) {
	for _, c := range []struct{ read, changed, want bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		s, run := newExtraScene(t, (*extraScene).moves, (*extraScene).backAtSource)
		s.dst.Set(extraKey, []byte("another object"))
		asked := false
		approve := func(o objectcopy.Overwrite) error {
			asked = true
			if c.changed {
				s.src.Set(extraKey, []byte("newer"))
			}
			if err := run.checkMoveReplaces(t.Context(), o); (err != nil) != c.want {
				t.Errorf("%+v: checkMoveReplaces() = %v", c, err)
			}
			return errExists
		}
		// Without LookFirst, the object is found by a write, which follows the read.
		objectcopy.Copy(t.Context(), run.copyEnv(), objectcopy.Request{
			Source: new(s.src.Listed(extraKey)), Replacer: approvingWith{&replacer{taskRun: run, key: extraKey}, approve}, LookFirst: !c.read,
		})
		if !asked {
			t.Errorf("%+v: the copy did not ask its replacer", c)
		}
	}
}
