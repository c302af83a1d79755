package transfer

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// listerFunc is a ListingNode.
type listerFunc func() (*store.Object, error)

func (f listerFunc) Find(context.Context, string) (*store.Object, error) { return f() }

func (listerFunc) FindDirs(context.Context, []string) ([]store.DirTimes, error) {
	return nil, errors.ErrUnsupported
}

func TestListingNodeConfirmsDifferences(t *testing.T) {
	remove := func(src *memstore.Disk) { src.Remove("f") }
	rewrite := func(src *memstore.Disk) { src.Set("f", []byte("longer")) }
	// Each letter of sees is what the listing node finds at one request: the listed file, another one,
	// nothing, or an error.
	for name, c := range map[string]struct {
		change     func(*memstore.Disk)
		sees       string
		want       Counts
		otherFiles bool
	}{
		"unchanged":                  {func(*memstore.Disk) {}, "", Counts{Copied: 1}, false},
		"deleted on both":            {remove, "n", Counts{Vanished: 1}, false},
		"deleted, and still cached":  {remove, "lln", Counts{Vanished: 1}, false},
		"missing only here":          {remove, "lll", Counts{}, true},
		"missing here, new there":    {remove, "aaa", Counts{}, true},
		"missing, and nobody to ask": {remove, "e", Counts{Failed: 1}, false},
		"changed on both":            {rewrite, "a", Counts{Copied: 1}, false},
		"different only here":        {rewrite, "lll", Counts{}, true},
		"changed, and nobody to ask": {rewrite, "e", Counts{Failed: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.NewDisk(), memstore.New()
			src.Set("f", []byte("x"))
			listed, b := src.Listed("f"), newBench(t, src, dst)
			if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
				t.Fatal(err)
			}
			c.change(src)
			sees := strings.NewReader(c.sees)
			b.job.ListingNode = listerFunc(func() (*store.Object, error) {
				switch letter, _ := sees.ReadByte(); letter {
				case 'l':
					return &listed, nil
				case 'a':
					return &store.Object{Key: "f", Size: listed.Size, ModTime: listed.ModTime.Add(1)}, nil
				case 'n':
					return nil, nil
				}
				return nil, errors.New("no route to the node")
			})
			_, err := b.one(&b.todo[0])
			if errors.Is(err, ErrOtherFiles) != c.otherFiles || err != nil && !c.otherFiles {
				t.Errorf("the task returned %v, want ErrOtherFiles: %v", err, c.otherFiles)
			}
			got := Counts{Copied: b.totals.Copied, Vanished: b.totals.Vanished, Failed: b.totals.Failed}
			if got != c.want || sees.Len() > 0 {
				t.Errorf("counts = %+v with %d requests missing, want %+v", got, sees.Len(), c.want)
			}
			if wrote := dst.Data("f") != nil; wrote != (c.want.Copied == 1) {
				t.Errorf("the destination has the file: %v, want %v", wrote, !wrote)
			}
		})
	}
}

func TestListingNodeConfirmsTheFilesOfAKeyList(t *testing.T) {
	src := memstore.NewDisk()
	src.Set("f", []byte("x"))
	own, newer := src.Listed("f"), src.Listed("f")
	newer.Size++
	for name, c := range map[string]struct {
		there *store.Object
		err   error
		want  error
	}{
		"equal":         {&own, nil, nil},
		"newer there":   {&newer, nil, ErrOtherFiles},
		"only here":     {nil, nil, ErrOtherFiles},
		"nobody to ask": {nil, errors.New("no route to the node"), nil},
	} {
		b := newBench(t, src, memstore.New())
		b.job.List = &keylist.List{Text: pack(t, b.n.Spool, "f\n")}
		if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
			t.Fatal(err)
		}
		b.job.ListingNode = listerFunc(func() (*store.Object, error) { return c.there, c.err })
		if _, err := b.one(&b.todo[0]); !errors.Is(err, c.want) || (b.totals.Copied == 1) != (c.want == nil) {
			t.Errorf("%s: the task returned %v and copied %d files, want %v", name, err, b.totals.Copied, c.want)
		}
	}
}

// mountedDisk is a directory with an identity.
type mountedDisk struct {
	*memstore.Disk
	store.Identifier
	kind string
}

func (d mountedDisk) Identity(context.Context) (mount.Identity, error) {
	return mount.Identity{Type: d.kind}, nil
}

func TestCheckOfAnUnknownMountUsesLists(t *testing.T) {
	for _, c := range []struct {
		kind, mount string
		ranges      bool
	}{{TypeVerify, "fuse.x", false}, {TypeVerify, "ext4", true}, {TypeCopy, "fuse.x", true}} {
		job := &Job{
			Type: c.kind,
			Stores: Stores{
				Source: memstore.New(), Destination: mountedDisk{Disk: memstore.NewDisk(), kind: c.mount},
			},
		}
		if got := job.RangeCuts(); got != c.ranges {
			t.Errorf("RangeCuts() of a %s job on %s = %v, want %v", c.kind, c.mount, got, c.ranges)
		}
	}
}
