package fsm

import (
	"reflect"
	"testing"
)

func bucketAt(server, path string) Location { return Location{Server: server, Path: []byte(path)} }

func TestReversedSwitch(t *testing.T) {
	old := bucketAt("old", "b/")
	records := []Destination{{At: bucketAt("new", "b/"), Writers: []Writer{
		{Source: old, Protected: 1}, {Source: old, Protected: 3}, {Source: old, Protected: 2, Aliases: []string{"alias"}},
		{Source: bucketAt("unswitched", "b/")},
	}}}
	for name, c := range map[string]struct {
		from, to Location
		want     int64
	}{
		"back":           {bucketAt("new", "b/"), old, 3},
		"a prefix":       {bucketAt("new", "b/p/"), bucketAt("old", "b/p/"), 3},
		"a new address":  {bucketAt("new", "b/"), bucketAt("alias", "b/"), 2},
		"forward":        {old, bucketAt("new", "b/"), 0},
		"another source": {bucketAt("third", "b/"), old, 0},
		"another bucket": {bucketAt("new", "b/"), bucketAt("old", "c/"), 0},
		"no switch":      {bucketAt("new", "b/"), bucketAt("unswitched", "b/"), 0},
	} {
		var got int64
		if w := ReversedSwitch(records, &Ends{Source: c.from, Destination: c.to}); w != nil {
			got = w.Protected
		}
		if got != c.want {
			t.Errorf("%s: ReversedSwitch() returned the switch at %d, want %d", name, got, c.want)
		}
	}
}

func TestBaselinesOutliveTheirJob(t *testing.T) {
	for _, created := range []bool{false, true} {
		b, want := newBench(t), []SettingBaseline{{Name: SettingPolicy, Source: "1", Destination: "2", Installed: created}}
		b.must(RaiseLevel{Level: baselinesLevel}, submit("j"))
		bucket := Bucket{Stage: StageReady, Revision: b.job("j").Revision, Created: created, Baselines: want}
		b.must(SetBucket{Job: "j", Nonce: testNonce, Bucket: bucket})
		b.copyPass("j", endsAt("from/", "to/"), Counts{Listed: 1, Skipped: 1})
		b.must(RemoveJob{Job: "j", Nonce: testNonce})
		got := b.m.state.BucketRecords("from")[0].Writers[0].Bucket
		if got == nil || !reflect.DeepEqual(got.Baselines, want) {
			t.Errorf("the record has the bucket %+v, want the baselines %v", got, want)
		}
		if got := bucket.At(baselinesLevel - 1).Baselines; got != nil {
			t.Errorf("At(%d) has the baselines %v, want none", baselinesLevel-1, got)
		}
	}
}
