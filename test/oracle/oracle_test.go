//go:build integration

package oracle

import (
	"slices"
	"testing"
	"time"
)

// story is a pass in which everything went well, for tests to spoil: of four objects one is copied, one skipped, one gone, one failed.
type story struct {
	*Pass
	copied, skipped, vanished, failed *Record
}

func newStory(t *testing.T) *story {
	t.Helper()
	began := time.Now()
	p := &Pass{
		Source: &History{}, Began: began, Job: Job{
			Type: "copy", DestinationSums: []string{"md5"}, Hurt: func(key string) bool { return key == "failed" },
		},
		SourceAfter: Shelf{Objects: map[string]Object{}},
		Before:      Shelf{Objects: map[string]Object{"other": {Data: []byte("theirs")}, "skipped": {Data: []byte("22")}}},
		After:       Shelf{Objects: map[string]Object{"other": {Data: []byte("theirs")}, "skipped": {Data: []byte("22")}, "copied": {Data: []byte("1")}}},
	}
	for key, data := range map[string]string{"copied": "1", "skipped": "22", "vanished": "333", "failed": "4444"} {
		o := Object{Data: []byte(data)}
		p.change(t, key, &o)
		p.SourceAfter.Objects[key] = o
	}
	p.Began = time.Now()
	p.change(t, "vanished", nil)
	delete(p.SourceAfter.Objects, "vanished")
	p.Ended = time.Now()
	p.Outcome = &Outcome{Exit: 3, State: "failed", Records: []Record{
		{Key: "copied", Outcome: "copied", Size: 1, Sent: "md5", Listed: true, Sums: map[string]string{"md5": "c4ca4238a0b923820dcc509a6f75849b"}},
		{Key: "skipped", Outcome: "skipped", Size: 2},
		{Key: "vanished", Outcome: "vanished", Size: 3},
		{Key: "failed", Outcome: "failed", Size: 4},
	},
		Objects: map[string]int64{"listed": 4, "found": 4, "copied": 1, "skipped": 1, "vanished": 1, "failed": 1, "verified": 1},
		Bytes:   map[string]int64{"listed": 10, "found": 10, "copied": 1, "skipped": 2},
	}
	r := p.Outcome.Records
	return &story{p, &r[0], &r[1], &r[2], &r[3]}
}

func (p *Pass) change(t *testing.T, key string, to *Object) {
	t.Helper()
	if err := p.Source.Change(key, to, func() error { return nil }); err != nil {
		t.Fatal(err)
	}
}

// succeed has the pass end without its failure.
func (s *story) succeed() {
	s.Outcome.Exit, s.Outcome.State = 0, "succeeded"
}

func TestJudge(t *testing.T) {
	if found := Judge(newStory(t).Pass); len(found) > 0 {
		t.Fatalf("a pass that went well broke %v", found)
	}
	for _, c := range []struct {
		what    string
		spoil   func(*story)
		promise Promise
		key     string
	}{
		{"a copy is not there", func(s *story) { delete(s.After.Objects, "copied") }, Arrives, "copied"},
		{"a copy has other bytes", func(s *story) { s.After.Objects["copied"] = Object{Data: []byte("2")} }, Arrives, "copied"},
		{"what is skipped is an old version", func(s *story) {
			s.After.Objects["skipped"] = Object{Data: []byte("21")}
			s.Before.Objects["skipped"] = s.After.Objects["skipped"]
		}, Arrives, "skipped"},
		{"a copy is of a version that was gone before the pass", func(s *story) {
			now := Object{Data: []byte("5")}
			s.change(t, "copied", &now)
			s.SourceAfter.Objects["copied"] = now
			s.Began = time.Now()
			s.Ended = s.Began
		}, Arrives, "copied"},
		{"an object is in no record", func(s *story) { s.Outcome.Records = s.Outcome.Records[1:] }, Names, "copied"},
		{"an object has two outcomes", func(s *story) { s.Outcome.Records = append(s.Outcome.Records, *s.skipped) }, Names, "skipped"},
		{"an object is left out by no rule", func(s *story) { s.skipped.Outcome = "filtered" }, Names, "skipped"},
		{"an object of the source is said to be at the destination alone", func(s *story) { s.skipped.Outcome = "extra" }, Names, "skipped"},
		{"what is there has vanished", func(s *story) { s.skipped.Outcome = "vanished" }, Vanishes, "skipped"},
		{"a failure ends in success", func(s *story) { s.succeed() }, Ends, "failed"},
		{"a changed object ends in success", func(s *story) { s.succeed(); s.failed.Outcome = "changed" }, Ends, "failed"},
		{"a task that was given up ends in success", func(s *story) { s.succeed(); s.Outcome.Lost = 1 }, Ends, ""},
		{"a success ends as a failure", func(s *story) { s.failed.Outcome = "skipped"; s.After.Objects["failed"] = Object{Data: []byte("4444")} }, Ends, ""},
		{"exit code and state differ", func(s *story) { s.Outcome.State = "succeeded" }, Ends, ""},
		{"a sum of counts is wrong", func(s *story) { s.Outcome.Objects["found"] = 5 }, AddsUp, ""},
		{"records and counts differ", func(s *story) { s.Outcome.Objects["copied"], s.Outcome.Objects["skipped"] = 2, 0 }, AddsUp, ""},
		{"bytes and records differ", func(s *story) { s.Outcome.Bytes["copied"] = 7 }, AddsUp, ""},
		{"a record has the sum of other bytes", func(s *story) { s.copied.Sums["md5"] = "c81e728d9d4c2f636f067f89cc14862c" }, Shows, "copied"},
		{"a record has the size of another version", func(s *story) { s.copied.Size = 2 }, Shows, "copied"},
		{"a record names another version", func(s *story) { s.copied.Version = "c81e728d9d4c2f636f067f89cc14862c" }, Shows, "copied"},
		{"a check is named that nobody can do", func(s *story) { s.copied.Source = "md5" }, Shows, "copied"},
		{"a copy was not looked at", func(s *story) { s.copied.Sent = "" }, Shows, "copied"},
		{"a copy was not listed", func(s *story) { s.copied.Listed = false }, Shows, "copied"},
		{"something is recovered without an interruption", func(s *story) { s.copied.Recovered = true }, Shows, "copied"},
		{"an object fails for nothing", func(s *story) { s.Hurt = func(string) bool { return false } }, Spares, "failed"},
		{"a temporary file is left", func(s *story) { s.After.Objects[".brigade-1-1.1.tmp"] = Object{} }, Cleans, ".brigade-1-1.1.tmp"},
		{"somebody's object is overwritten", func(s *story) { s.After.Objects["other"] = Object{Data: []byte("ours")} }, Cleans, "other"},
		{"somebody's object is deleted", func(s *story) { delete(s.After.Objects, "other") }, Cleans, "other"},
		{"an upload is left open", func(s *story) { s.After.Uploads = []string{"copied"} }, Cleans, "copied"},
		{"a verify job writes", func(s *story) { s.Type = "verify" }, Cleans, "copied"},
		{"the source is written", func(s *story) { s.SourceAfter.Objects["skipped"] = Object{Data: []byte("23")} }, Reads, "skipped"},
		{"the source is written to", func(s *story) { s.SourceAfter.Objects["new"] = Object{} }, Reads, "new"},
		{"the source loses an object", func(s *story) { delete(s.SourceAfter.Objects, "copied") }, Reads, "copied"},
	} {
		t.Run(c.what, func(t *testing.T) {
			s := newStory(t)
			c.spoil(s)
			found := Judge(s.Pass)
			if !slices.ContainsFunc(found, func(b Breach) bool { return b.Promise == c.promise && b.Key == c.key }) {
				t.Errorf("found %v, want a breach of %q by %q", found, c.promise, c.key)
			}
		})
	}
}

// TestInterrupted: of a program that was killed only what it did is judged.
func TestInterrupted(t *testing.T) {
	s := newStory(t)
	s.Outcome = nil
	s.After.Objects[".brigade-1-1.1.tmp"] = Object{}
	if found := Judge(s.Pass); len(found) > 0 {
		t.Errorf("Judge() = %v, want no violations", found)
	}
	s.After.Objects["other"] = Object{Data: []byte("ours")}
	if found := Judge(s.Pass); len(found) != 2 || found[0].Promise != Cleans || found[1].Promise != Preserves {
		t.Errorf("found %v, want that something else was overwritten", found)
	}
}

// TestVerifyFindsDifferences: a verify job may fail what differs, and nothing else.
func TestVerifyFindsDifferences(t *testing.T) {
	s := newStory(t)
	s.Type, s.Hurt = "verify", func(string) bool { return false }
	s.Before = s.After
	s.After.Objects["failed"] = Object{Data: []byte("4445")}
	s.copied.Outcome, s.copied.Sent = "skipped", "md5"
	s.Outcome.Exit = 4
	s.Outcome.Objects["copied"], s.Outcome.Objects["skipped"], s.Outcome.Objects["verified"] = 0, 2, 2
	s.Outcome.Bytes["copied"], s.Outcome.Bytes["skipped"] = 0, 3
	if found := Judge(s.Pass); len(found) > 0 {
		t.Errorf("Judge() = %v, want no violations", found)
	}
	s.After.Objects["failed"] = Object{Data: []byte("4444")}
	if found := Judge(s.Pass); len(found) != 1 || found[0].Promise != Spares {
		t.Errorf("found %v, want that an equal object is called different", found)
	}
}

func TestJudgeWithLostRecords(t *testing.T) {
	// The pass succeeds, and the records of the objects "copied" and "failed" are lost.
	lose := func() *story {
		s := newStory(t)
		s.succeed()
		s.After.Objects["failed"] = Object{Data: []byte("4444")}
		o := s.Outcome
		o.Objects["failed"], o.Objects["copied"], o.Bytes["copied"] = 0, 2, 5
		o.Records, o.Missing = o.Records[1:3], 2
		return s
	}
	if found := Judge(lose().Pass); len(found) > 0 {
		t.Fatalf("Judge(a pass that reports its lost records) = %v, want no breach", found)
	}
	for what, c := range map[string]struct {
		spoil func(*story)
		want  Promise
	}{
		"too few are reported lost":        {func(s *story) { s.Outcome.Missing = 1 }, Names},
		"an object without record is gone": {func(s *story) { delete(s.After.Objects, "copied") }, Arrives},
		"more are counted than are lost":   {func(s *story) { s.Outcome.Objects["extra"] = 1 }, AddsUp},
	} {
		s := lose()
		c.spoil(s)
		if found := Judge(s.Pass); !slices.ContainsFunc(found, func(b Breach) bool { return b.Promise == c.want }) {
			t.Errorf("Judge(%s) = %v, want a breach of %q", what, found, c.want)
		}
	}
}
