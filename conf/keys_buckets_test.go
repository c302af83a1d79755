package conf

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// assigned returns a job between two servers with the given --set arguments, or the first error.
func assigned(set ...string) (*Job, error) {
	j := New("job")
	for _, assignment := range append([]string{"source.url=old:", "destination.url=new:"}, set...) {
		if err := j.Assign(assignment); err != nil {
			return nil, err
		}
	}
	return j, j.Validate()
}

func TestBucketSpellings(t *testing.T) {
	want := fsm.BucketsSpec{
		All: true, Create: true, Include: []string{"logs-*", "a.b"}, Rename: []string{"a.b=c", "logs-1=d"},
		Settings: append(fsm.EarlySettings(), fsm.SettingPolicy),
	}
	for _, text := range []string{
		`buckets: {all: true, include: ["logs-*", a.b], rename: {logs-1: d, a.b: c}, settings: [policy, default]}`,
		"buckets:\n  all: true\n  include: logs-*, a.b\n  rename: [a.b=c, logs-1=d]\n  settings: default,policy,tags",
	} {
		j, err := Parse("job", []byte(text))
		if err != nil {
			t.Fatalf("Parse(%q) = %v, want nil", text, err)
		}
		if got := j.BucketsWithDefaults(); !reflect.DeepEqual(got, want) {
			t.Errorf("Parse(%q) gives %+v, want %+v", text, got, want)
		}
	}
	j, err := assigned("buckets.all=true", "buckets.include=[logs-*, a.b]", "buckets.rename=logs-1=x",
		"buckets.rename.a.b=c", "buckets.rename.logs-1=d", "buckets.settings=default,policy")
	if err != nil {
		t.Fatal(err)
	}
	if got := j.BucketsWithDefaults(); !reflect.DeepEqual(got, want) {
		t.Errorf("--set gives %+v, want %+v", got, want)
	}
}

func TestBucketDefaults(t *testing.T) {
	early := fsm.EarlySettings()
	for set, want := range map[string]fsm.BucketsSpec{
		"compare=size":                           {},
		"buckets.create=true":                    {Create: true, Settings: early},
		"buckets.all=true":                       {All: true, Create: true, Settings: early},
		"buckets.all=true buckets.create=false":  {All: true},
		"buckets.all=true buckets.settings=none": {All: true, Create: true},
		"buckets.all=true buckets.settings=[]":   {All: true, Create: true},
		"buckets.all=true type=verify":           {All: true, Settings: early},
	} {
		j, err := assigned(strings.Fields(set)...)
		if err != nil {
			t.Errorf("--set %s: %v, want no error", set, err)
		} else if got := j.BucketsWithDefaults(); !reflect.DeepEqual(got, want) {
			t.Errorf("--set %s gives %+v, want %+v", set, got, want)
		}
	}
}

func TestRejectedBucketAndVersionKeys(t *testing.T) {
	for set, want := range map[string]string{
		"buckets.include=a":                                  "requires buckets.all",
		"buckets.rename=a=b":                                 "requires buckets.all",
		"buckets.settings=cors":                              "requires buckets.create",
		"buckets.settings=none,cors":                         "combines none",
		"buckets.settings=lifecylce":                         `did you mean "lifecycle"`,
		"buckets.exclude=tmp/":                               "not a valid bucket pattern",
		"buckets.exclude=a[":                                 "not a valid bucket pattern",
		"buckets.exclude=":                                   "has no value",
		"buckets.include=a,,b":                               "empty entry",
		"buckets.allow_empty=a":                              "requires buckets.all",
		"buckets.allow_empty=a*":                             "not a valid bucket name",
		"buckets.rename=a":                                   "not a pair of bucket names",
		"buckets.rename=a=b/c":                               "not a pair of bucket names",
		"buckets.rename=a=b,a=c":                             "renames a twice",
		"buckets.rename=a=c,b=c":                             "renames both a and b to c",
		"buckets.all=true stop_after.objects=1":              "cannot be used with buckets.all",
		"buckets.all=true filter.keys_from=k":                "cannot be used with buckets.all",
		"at=yesterday":                                       "not a valid time",
		"preserve.object_lock=true":                          "requires versions: all",
		"versions=all at=2026-01-31":                         "cannot be used with versions: all",
		"versions=all delete.mode=plan delete.excluded=true": "cannot be used with versions: all",
		"versions=all filter.min_size=1":                     "cannot be used with versions: all",
		"versions=all compare=always":                        "cannot be used with versions: all",
		"versions=all preserve.object_lock=true verify=size": "only a verified version is locked",
	} {
		if _, err := assigned(strings.Fields(set)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--set %s: error %v, want one that contains %q", set, err, want)
		}
	}
}

// Renames are stored as sorted text, in which one name may be a prefix of another.
func TestRandomRenamesAreFound(t *testing.T) {
	seed := seeds.For(t)
	r := rand.New(rand.NewPCG(seed, 0))
	name := func() string {
		text := []byte{'a'}
		for range r.IntN(4) {
			text = append(text, "a0.-_"[r.IntN(5)])
		}
		return string(text)
	}
	for range 200 {
		want, set := map[string]string{}, []string{"buckets.all=true"}
		for i := range 10 {
			from := name()
			want[from] = fmt.Sprint("new", i)
			set = append(set, "buckets.rename."+from+"="+want[from])
		}
		j, err := assigned(set...)
		if err != nil || !slices.IsSorted(j.Buckets.Rename) {
			t.Fatalf("--set %q gives %+v, %v; want sorted renames", set, j, err)
		}
		for range 20 {
			from := name()
			to, renamed := want[from]
			if !renamed {
				to = from
			}
			if got := j.Buckets.Target(from); got != to {
				t.Fatalf("Target(%q) = %q with %q, want %q", from, got, j.Buckets.Rename, to)
			}
		}
	}
}

func TestBucketFlagsAcceptFlowSyntax(t *testing.T) {
	for set, want := range map[string]string{
		`include=["logs-*"]`:             "logs-*",
		`exclude=[*-tmp, 'a[0-9]']`:      "*-tmp a[0-9]",
		`exclude=[a-c]*-[0-9]`:           "[a-c]*-[0-9]",
		`rename={photos: acme, "a":"b"}`: "a=b photos=acme",
		`rename={}`:                      "",
		`settings=["cors", lifecycle]`:   "cors lifecycle",
	} {
		j, err := assigned("buckets.all=true", "buckets."+set)
		if err != nil {
			t.Fatalf("--set buckets.%s: %v, want no error", set, err)
		}
		b := j.Buckets
		if got := strings.Join(slices.Concat(b.Include, b.Exclude, b.Rename, b.Settings), " "); got != want {
			t.Errorf("--set buckets.%s gives %q, want %q", set, got, want)
		}
	}
}
