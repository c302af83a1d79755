package fsm

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// everyCommand has one command of each type, every field set.
func everyCommand() []Command {
	return []Command{
		SubmitJob{ID: "j", Nonce: testNonce, Kind: "copy", Spec: []byte(`{}`),
			Limits: JobLimits{MaxFailures: 1, MaxFailuresPercent: 2.5, Bandwidth: []RateSlot{{480, 1 << 20}, {1140, 0}}}, Priority: 3, At: 4, Doubted: 5,
			Derived: &Derived{Job: "p", Nonce: testNonce, Expired: true},
			Origin:  &Origin{Node: "n", Chosen: "m", Source: []byte(`{"a":1}`), Destination: []byte(`{"b":2}`), List: []byte(`{"c":3}`), Unknown: true}},
		StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 2, Clock: 3, SkewNanos: -4, LeftBehind: []string{"retention"},
			Buckets: &StartBuckets{Count: 1, Parallel: 2, Warnings: []string{"w"}}, Ends: endsAt("a/", "b/"),
			Survey: &Survey{Source: everyFact(), Destination: everyFact(), Mode: ModeHistories, Previous: ModeCurrent, NoHistories: true, NoLocks: true}},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 1, RetryAt: 3, NextAt: 4, Settled: true, At: 2},
		PauseJob{Job: "j", Nonce: testNonce, Reason: "<&>", Class: "c", At: 1, Diagnosis: &Diagnosis{"c", "source", []string{"k=v"}}},
		ContinueJob{Job: "j", Nonce: testNonce, At: 1, Window: true, Renew: true},
		Reserve{Task: 1, Epoch: 2, Used: Quota{3, 4}, More: Quota{5, 6}},
		CancelJob{Job: "j", Nonce: testNonce, Reason: "r", At: 1},
		RetryJob{Job: "j", Nonce: testNonce, Auto: true, At: 1, Approves: "r", Child: "c"},
		AssignTasks{Grants: []Grant{{1, "n"}}},
		ReleaseTasks{Tasks: []TaskEpoch{{1, 2}}, Ahead: &Ahead{Counts: Counts{Copied: 1}, Audit: *segment('a', 1)}},
		AdvanceTask{Task: 1, Epoch: 2, From: []byte{0}, To: []byte{0xff}, FromLine: 3, ToLine: 4, Done: true, Newest: 5, Unordered: true, Directory: "d",
			Counts: Counts{Listed: 1, Copied: 2, Skipped: 3, Filtered: 4, Vanished: 5, Changed: 6, Failed: 7, Recovered: 8, Verified: 9, Extra: 10, Deleted: 11, Lossy: 12,
				ToDelete: 18, Undeleted: 19, BytesListed: 13, BytesFound: 14, BytesCopied: 15, BytesSkipped: 16, BytesMoved: 17},
			Lost:    map[string]int64{"tag": 1},
			Objects: 5, Bytes: 6, Digest: digest(1), Classes: map[string]int64{"c": 1}, Failed: segment('f', 1), Audit: segment('a', 1), ToDelete: segment('d', 1),
			Folders: segment('b', 1), Unanswered: segment('c', 1), Notes: segment('n', 1), Snapshots: ".zfs",
			ExcludedCopies: []ExcludedCopies{{"tmpl/", "tmp*"}}, NewestFound: 8, Deferred: segment('e', 1), Replaced: map[string]int64{"tag": 1}, Unread: true,
			DeadLinks: segment('e', 1), SourceDirs: &SourceDirs{"1", []string{"a/"}, []string{"b/"}}, GoneDirs: []string{"a/"},
			Cuts: []NewCut{{From: []byte("a"), To: []byte("b"), Segment: segment('s', 1), Objects: 1, Bytes: 2, Digest: digest(2)}}, At: 7,
			Parts: &PartsResult{Tags: digest(1), CRC64: digest(2), CRC32C: digest(3), CRC64ECMA: digest(4), Shown: "s", Class: "c", Reason: "r"}},
		FailTask{Task: 1, Epoch: 2, Class: "c", Reason: "r", NotBefore: 3, GiveUp: true, Pause: true, At: 4},
		SplitTask{Task: 1, Epoch: 2, At: []byte("k"), AtLine: 3},
		PlanUpload{Task: 1, Epoch: 2, Key: []byte("k"), Known: []string{"a"}, Planned: 3},
		OpenUpload{Task: 1, Epoch: 2, Key: []byte("k"), ID: "i", Version: "v", Part: 3},
		CheckpointUpload{Task: 1, Epoch: 2, Key: []byte("k"), ID: "i", Checkpoint: &Checkpoint{*segment('c', 3), 4}},
		CloseUpload{Task: 1, Epoch: 2, Key: []byte("k")},
		FoldSegments{Job: "j", Nonce: testNonce, Failed: true, ToDelete: true, Moved: true, Sightings: true, DeadLinks: true,
			First: []byte("f"), Count: 2, Manifest: Segment{Name: []byte("n"), Lines: 1, Manifest: true}},
		CarryEvidence{Job: "j", Nonce: testNonce, Incarnation: 1, Pass: 2, Audit: *segment('a', 3), Merge: true, Merged: segment('m', 4), Lost: map[string]int64{"tag": 1}},
		ListBuckets{Job: "j", Nonce: testNonce, Revision: 1, Offset: 2, Buckets: []BucketPair{{"a", "b", "r", ""}}},
		SetBucket{Job: "j", Nonce: testNonce, Bucket: Bucket{Index: 1, Stage: StageReady, Pass: 2, Revision: 3, Intent: 4, Created: true, CreatedBy: 5,
			Final: true, Settings: []BucketSetting{{"cors", OutcomeNotCopied, "why", "d", true, "", "c"}}}},
		SetFeed{Job: "j", Nonce: testNonce, Feed: 1, Assign: true, Node: "n", State: FeedLive, Kind: WatchSQS, Detail: "d", At: 2},
		QueueChanges{Job: "j", Nonce: testNonce, Batches: []ChangeBatch{{1, *segment('b', 2), 3}}, Dropped: 4, Gap: "g", Internal: true, ChangedIn: 6, At: 5,
			LastKey: []byte("k")},
		TrimChanges{Job: "j", Nonce: testNonce, Remove: []uint64{1}, Batches: []ChangeBatch{{1, *segment('b', 2), 3}},
			Queue: QueueSummary{1, 2, 3, "p", nil, ""}, Through: 4, Gap: "g", At: 5},
		DispatchChanges{Job: "j", Nonce: testNonce, Segment: *segment('c', 1), Changes: Changes{KeyRange{[]byte("a"), []byte("b")}, 2, true, false, 0}, At: 3},
		CollectChanges{Job: "j", Nonce: testNonce, Count: 1, First: []byte("f"), Merge: &MergeRecords{2, []byte("g"), []Segment{*segment('m', 3)}}, Retire: true, At: 4},
		StepCutover{Job: "j", Nonce: testNonce, Step: StepStopped, Strict: true, At: 1, Again: true, Attempt: 2},
		StepGate{Job: "j", Nonce: testNonce, Step: GatePrepare, Gate: Gate{Attempt: "a", Servers: []string{"s3 gate"}}, At: 1},
		SetUsers{Job: "j", Nonce: testNonce, Revision: 1, Users: Users{Attempt: 2, Installed: true, Created: []byte{3}}},
		RecordCheck{Job: "j", Nonce: testNonce, Check: Check{Job: "c", At: 1, Attempt: 2, Pass: 3, Wrong: 4, Compared: Compared{Content: 5}}},
		RemoveJob{Job: "j", Nonce: testNonce, Automatic: true},
		LocateJob{Job: "j", Nonce: testNonce, Ends: Ends{Location{"s", []byte("a/"), "m", "v", "n", "d"}, Location{Server: "t"}, "i", []Move{{[]byte("b/"), []byte("c/")}}, "s", "r",
			[]byte("l/"), []Move{{[]byte("d/"), []byte("e/")}}, [][]byte{[]byte("f/")}, true}},
		ReleaseDestination{At: Location{Server: "s", Path: []byte("a/")}, Moves: true, Nested: true, Except: Paths{[]byte("b/")}, Selection: "s", Job: "j"},
		LoadDestinations{Entries: []LoadedEntry{{"e", Digests{"job": 1}, &Writer{Job: "j", ID: "e", MovedRecords: MovedRecords{Moving: true}}, Location{Server: "s"}}}},
		RedoJob{Job: "j", Nonce: testNonce, Paused: true, At: 1},
		AbandonPass{Job: "j", Nonce: testNonce, At: 1},
		EditJob{Job: "j", Nonce: testNonce, Base: digest(1), Spec: []byte(`{}`), Kind: "copy", Limits: JobLimits{MaxFailures: 3}, Scope: EditLive, Renews: true, At: 5, Priority: 6,
			Origin: &Origin{Node: "n"}, NewList: true, Harmless: true},
		SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`),
			Limits: JobLimits{MaxFailures: 3, Bandwidth: []RateSlot{{0, 5}}, Delete: DeleteLimits{Apply: true, Max: 1, Percent: 2.5}}},
		SetSettings{Settings: map[string]string{"a": "b"}},
		SetNode{Node: "n", Draining: true},
		NameNodes{Names: []NodeName{{"n", "nas-1"}}},
		PutRemote{Name: "r", Store: "s", Sealed: digest(1), Base: 2, At: 3, Vendor: "v", FormerServer: "a", Server: "b"},
		RemoveRemote{Name: "r"},
		ResealRemote{Name: "r", Base: 2, Sealed: digest(1)},
		SetClusterID{ID: "i"},
		FixPlaces{Job: "j", Nonce: testNonce, Pass: 1, Source: []byte(`{"a":1}`), Destination: []byte(`{"b":2}`), List: []byte(`{"c":3}`), Moved: true,
			Node: "n"},
		ShareParts{Task: 1, Epoch: 2, Key: []byte("k"), First: 3, End: 4, Size: 5, Back: true},
		PutToken{ID: "i", Name: "n", Role: Viewer, Hash: digest(1), Lifetime: 2, At: 3, Job: "j", Nonce: testNonce},
		RemoveToken{ID: "i"},
		PutInvitation{ID: "i", Hash: digest(1), Uses: 2, Lifetime: 3, At: 4, Worker: true},
		RevokeInvitation{ID: "i"},
		RedeemInvitation{ID: "i", Hash: digest(1), Claim: digest(2), At: 3, Worker: true},
		LinkAuthority{Certificates: [][]byte{digest(1)}},
		SwitchKey{From: "a", To: "b", At: 1},
		ResealJob{Job: "j", Nonce: testNonce, Values: []Resealed{{Destination: true, Field: "f", Was: digest(1), Sealed: digest(2)}}},
		RetireKey{Key: "a", At: 1},
		ResealSetting{Name: "a", Was: digest(1), Sealed: digest(2)},
		PostNotice{Kind: "k", Key: "y", Value: "v", Again: 1, First: true, Job: "j", Node: "n", Reason: "r", At: 2,
			Alert: &Alert{Condition: ConditionBlocked}, Follows: 1, Jobs: &[]string{"j"}},
		SetBucketWait{Job: "j", Nonce: testNonce, Wait: &Wait{Cause: Cause{Code: CauseOutage, Buckets: []string{"b"}}}},
		SetStepFailure{Job: "j", Nonce: testNonce, Failure: &StepFailure{Attempt: 1, Since: 2, At: 3, Error: "e"}},
		SetWait{Job: "j", Nonce: testNonce, Wait: &Wait{Cause: Cause{Code: CauseOutage, Nodes: []NodeName{{"n", "nas-1"}}}, Since: 1}},
		AckNotices{IDs: []uint64{1}, Receivers: []string{"r"}, Final: true},
		RaiseLevel{Level: MaxLevel},
		PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Next: 2, Now: true, Class: "c", Reason: "r", At: 3, Diagnosis: &Diagnosis{Codes: "c"}},
		Recorded{Event: testEvent(), Command: SetNode{Node: "n", Draining: true}},
		testOnce(1, 2),
	}
}

func TestEncodeDecode(t *testing.T) {
	seen := map[Type]bool{TypeBatch: true}
	for _, c := range append(everyCommand(), Batch{everyCommand()}) {
		t.Run(reflect.TypeOf(c).Name(), func(t *testing.T) {
			entry, err := EncodeAt(MaxLevel, c)
			if err != nil {
				t.Fatal(err)
			}
			if entry[0] != FormatVersion || entry[1] != byte(c.Type()) {
				t.Errorf("entry starts with % x", entry[:2])
			}
			got, err := Decode(entry)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(c, got); d != "" {
				t.Errorf("decoded command mismatch (-want +got):\n%s", d)
			}
			seen[c.Type()] = true
		})
	}
	for n := range 256 {
		_, err := Decode([]byte{FormatVersion, byte(n), '{', '}'})
		if known := !errors.Is(err, ErrUnknownFormat); known && !seen[Type(n)] {
			t.Errorf("no command of type %d is tested", n)
		}
	}
}

// TestEveryFieldIsTested keeps everyCommand complete when a field is added.
func TestEveryFieldIsTested(t *testing.T) {
	for _, c := range everyCommand() {
		v := reflect.ValueOf(c)
		for i := range v.NumField() {
			if v.Field(i).IsZero() {
				t.Errorf("%T.%s is zero", c, v.Type().Field(i).Name)
			}
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	single, err := Encode(RemoveJob{Job: "j"})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := JoinBatch([][]byte{single})
	if err != nil {
		t.Fatal(err)
	}
	nested := append([]byte{FormatVersion, byte(TypeBatch), byte(len(batch))}, batch...)
	for name, entry := range map[string][]byte{
		"nothing":          nil,
		"one byte":         {FormatVersion},
		"newer format":     append([]byte{FormatVersion + 1}, single[1:]...),
		"type 0":           {FormatVersion, 0, '{', '}'},
		"unknown type":     {FormatVersion, 200, '{', '}'},
		"broken JSON":      single[:len(single)-1],
		"unknown field":    append([]byte{FormatVersion, byte(RemoveJob{}.Type())}, `{"job":"j","force":true}`...),
		"bytes after":      append(bytes.Clone(single), '{'),
		"nested batch":     nested,
		"batch cut short":  batch[:len(batch)-1],
		"batch of garbage": {FormatVersion, byte(TypeBatch), 0x80},
		"huge length":      append([]byte{FormatVersion, byte(TypeBatch)}, bytes.Repeat([]byte{0xff}, 9)...),
	} {
		t.Run(name, func(t *testing.T) {
			if c, err := Decode(entry); err == nil {
				t.Errorf("decoded as %#v", c)
			}
			m := NewMachine()
			for index, entry := range [][]byte{entry, single} { // what comes behind it is not applied either
				halted, ok := m.Apply(uint64(index+1), entry).(*Halted)
				if !ok || halted.Index != 1 || strings.Contains(halted.Error(), "\n") {
					t.Errorf("entry %d: answered %v", index+1, halted)
				}
			}
			if m.Hash() != NewMachine().Hash() {
				t.Error("the state changed")
			}
			if err := m.Snapshot()(io.Discard); err == nil {
				t.Error("a snapshot was written that lacks entries of the log")
			}
		})
	}
}

func TestApplyPanicsWhenTheLogGoesBack(t *testing.T) {
	b := newBench(t)
	b.must(submit("j"))
	defer func() {
		if recover() == nil {
			t.Error("the same entry was applied twice")
		}
	}()
	b.m.Apply(b.index, b.log[0])
}

func TestEncodeRefusesTooLarge(t *testing.T) {
	big := bytes.Repeat([]byte("k"), 3000)
	var cuts []NewCut
	for range 100 {
		cuts = append(cuts, NewCut{From: bytes.Repeat([]byte("k"), 200)})
	}
	tests := map[string]struct {
		c    Command
		want error
	}{
		"advance":             {AdvanceTask{From: big, To: big}, ErrTooLarge},
		"advance by pointer":  {&AdvanceTask{From: big, To: big}, ErrTooLarge},
		"advance that fits":   {AdvanceTask{From: big[:1000], To: big[:1000]}, nil},
		"scan":                {AdvanceTask{From: big, To: big, Cuts: cuts[:80]}, nil},
		"scan with many cuts": {AdvanceTask{From: big, To: big, Cuts: cuts}, ErrTooLarge},
		"spec":                {SubmitJob{Spec: bytes.Repeat([]byte("x"), MaxEntry)}, ErrTooLarge},
		"batch":               {Batch{[]Command{SubmitJob{Spec: make([]byte, 30000)}, SubmitJob{Spec: make([]byte, 30000)}}}, ErrTooLarge},
		"nested batch":        {Batch{[]Command{Batch{}}}, ErrInvalid},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if _, err := Encode(test.c); !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}

func TestBatchAnswersEachCommand(t *testing.T) {
	m := NewMachine()
	entry, err := Encode(Batch{[]Command{submit("a"), RemoveJob{Job: "none"}, submit("b")}})
	if err != nil {
		t.Fatal(err)
	}
	want := []Result{{nil, 7}, {ErrNoJob, 7}, {nil, 7}}
	if d := cmp.Diff(want, m.Apply(7, entry), cmpopts.EquateErrors()); d != "" {
		t.Errorf("Apply() mismatch (-want +got):\n%s", d)
	}
}

func TestRestoreRefuses(t *testing.T) {
	b := cut(t)
	good := b.snapshot()
	for name, change := range map[string]func([]byte) []byte{
		"nothing":       func([]byte) []byte { return nil },
		"newer format":  func(s []byte) []byte { s[0] = FormatVersion + 1; return s },
		"cut short":     func(s []byte) []byte { return s[:len(s)-5] },
		"a task less":   func(s []byte) []byte { return s[:bytes.LastIndexByte(s[:len(s)-1], '\n')+1] },
		"data after":    func(s []byte) []byte { return append(s, "{}"...) },
		"unknown field": func(s []byte) []byte { return bytes.Replace(s, []byte(`"kind"`), []byte(`"sort"`), 1) },
		"orphaned task": func(s []byte) []byte {
			return bytes.Replace(s, []byte(`"job":"j","kind"`), []byte(`"job":"x","kind"`), 1)
		},
		"orphaned cut":  func(s []byte) []byte { return bytes.Replace(s, []byte(`"job":"j","id"`), []byte(`"job":"x","id"`), 1) },
		"task ID ahead": func(s []byte) []byte { return bytes.Replace(s, []byte(`"last_task":2`), []byte(`"last_task":1`), 1) },
	} {
		t.Run(name, func(t *testing.T) {
			data := change(bytes.Clone(good))
			if bytes.Equal(data, good) {
				t.Fatal("the case changes nothing")
			}
			m := cut(t).m
			hash := m.Hash()
			err := m.Restore(bytes.NewReader(data))
			if err == nil {
				t.Fatal("restored")
			}
			if name == "newer format" && (!errors.Is(err, ErrUnknownFormat) || !strings.Contains(err.Error(), "version 2, but this binary supports version 1")) {
				t.Errorf("error = %q, want ErrUnknownFormat naming versions 2 and 1", err)
			}
			if m.Hash() != hash {
				t.Error("a failed restore changed the state")
			}
		})
	}
	if err := b.m.Restore(bytes.NewReader(good)); err != nil {
		t.Error(err)
	}
}

func (b *bench) snapshot() []byte {
	b.tb.Helper()
	var buf bytes.Buffer
	if err := b.m.Snapshot()(&buf); err != nil {
		b.tb.Fatal(err)
	}
	return buf.Bytes()
}

func TestRestoreDropsEverythingBefore(t *testing.T) {
	b := cut(t)
	empty := newBench(t)
	if err := b.m.Restore(bytes.NewReader(empty.snapshot())); err != nil {
		t.Fatal(err)
	}
	if b.m.Hash() != empty.m.Hash() || len(b.m.state.byJob) != 0 {
		t.Error("something of the old state is left")
	}
}

// TestSnapshotIsOfItsTime writes a snapshot out after more entries were applied.
func TestSnapshotIsOfItsTime(t *testing.T) {
	b := cut(t)
	e := b.lease(2)
	for _, key := range []string{"c", "e", "g", "i", "k"} {
		b.must(PlanUpload{Task: 2, Epoch: e, Key: []byte(key)})
	}
	want := b.snapshot()
	persist := b.m.Snapshot()
	b.must(PlanUpload{Task: 2, Epoch: e, Key: []byte("bb")}, CloseUpload{Task: 2, Epoch: e, Key: []byte("g")})
	b.must(AdvanceTask{Task: 2, Epoch: e, From: []byte("b"), To: []byte("c"), Audit: segment('a', 1), Classes: map[string]int64{"c": 1}})
	b.must(submit("another"), CancelJob{Job: "j", Nonce: testNonce})
	var buf bytes.Buffer
	if err := persist(&buf); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), buf.String()); d != "" {
		t.Errorf("encoded output mismatch (-want +got):\n%s", d)
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("disk full") }

func TestSnapshotReportsWriteErrors(t *testing.T) {
	if err := cut(t).m.Snapshot()(brokenWriter{}); err == nil || !strings.Contains(err.Error(), "disk full") {
		t.Errorf("writing a snapshot to a broken writer returned %v, want \"disk full\"", err)
	}
}

func TestChanged(t *testing.T) {
	b := newBench(t)
	ch := b.m.Changed()
	select {
	case <-ch:
		t.Fatal("signal without a change")
	default:
	}
	b.must(submit("j"))
	select {
	case <-ch:
	default:
		t.Error("no signal after Apply")
	}
	ch = b.m.Changed()
	if err := b.m.Restore(bytes.NewReader(b.snapshot())); err != nil {
		t.Fatal(err)
	}
	select {
	case <-ch:
	default:
		t.Error("no signal after Restore")
	}
}

func everyFact() BucketFacts {
	return BucketFacts{
		Settings: map[string]Fact{SettingPolicy: FactSet}, Suspended: true, ExcludedPrefixes: []string{"tmp/"}, ExcludesFolders: true,
		RetentionMode: "GOVERNANCE", RetentionDays: 1, Encryption: "AES256", Public: true, Expires: true, Transitions: true,
	}
}
