package transfer

import (
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The source file has a second name and an extended attribute, and its copy has neither.
func TestInspectionOfAFile(t *testing.T) {
	for name, c := range map[string]struct {
		keep Preserve
		want []string
	}{
		"nothing preserved":  {Preserve{}, []string{"hard link", "xattrs"}},
		"links preserved":    {Preserve{HardLinks: true}, []string{"xattrs"}}, // The Finish task links it, or reports it.
		"attribute rejected": {Preserve{HardLinks: true, Xattrs: true}, []string{"xattr"}},
	} {
		b, src, dst := newDirBench(t)
		for _, dir := range []string{src, dst} {
			writeNamed(t, dir, "data", "k")
		}
		if err := syscall.Setxattr(src+"/k", "user.a", []byte("1"), 0); err != nil {
			needs.Lacks(t, "a temporary directory with extended attributes")
		}
		if err := os.Link(src+"/k", src+"/other"); err != nil {
			t.Fatal(err)
		}
		b.job.Keep = c.keep
		copied, err := b.job.Destination.Stat(t.Context(), "k")
		var r record.Record
		if err == nil {
			err = inspectCopy(t.Context(), b.n.detachedEnv(b.job, &Task{}, b).copyEnv(), &store.Object{Key: "k", Size: 4}, &copied, &r)
		}
		if got := slices.Sorted(slices.Values(record.LossKinds(r.Lost))); !slices.Equal(got, c.want) || err != nil {
			t.Errorf("%s: inspectCopy() = %v with the losses %q, want the kinds %q", name, err, r.Lost, c.want)
		}
	}
}
