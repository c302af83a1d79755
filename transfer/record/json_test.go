package record

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// The marks of a copy follow all other fields. Every second pass reads such lines.
func TestMarkedLinesTakeTheFastPath(t *testing.T) {
	at := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	want := Record{Key: "a", Outcome: Copied, Size: 1, At: at, SourceCtime: at, SourceInode: 7, Created: true, Fingerprint: "f"}
	var buffer Buffer
	if err := buffer.Add(&want); err != nil {
		t.Fatal(err)
	}
	buffer.MarkStored(0, at)
	want.Listed, want.StoredAt = true, at
	text, _ := buffer.join(AnyLine)
	var got Record
	if s := newScanner(string(bytes.TrimSpace(text))); !s.record(&got) || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is scanned as %+v, want %+v", text, got, want)
	}
}

// A copy from a bucket to a disk loses the Content-Type of many objects, and every later pass repeats that.
func TestLossesTakeTheFastPath(t *testing.T) {
	lost := []string{`header "Content-Type": not supported by file systems`, `tag ""`}
	want := Record{Key: "a", Outcome: Skipped, Lost: lost, Refreshed: []string{"tag", allHeaders}, Evidence: &Evidence{Lost: lost}}
	line, ok := appendRecord(nil, &want, nil)
	if standard, _ := json.Marshal(want); !ok || !bytes.Equal(line, standard) {
		t.Fatalf("appendRecord = %s, %v, want %s, true", line, ok, standard)
	}
	var got Record
	if s := newScanner(string(line)); !s.record(&got) || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is scanned as %+v, want %+v", line, got, want)
	}
}

// TestBufferEncodesRepeatedStamps checks that a record's line does not depend on the records before
// it, also when it shares its stamp with one that needed encoding/json.
func TestBufferEncodesRepeatedStamps(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 1))
	var buffer Buffer
	previous := new(Record)
	for i := range 5000 {
		r := randomRecord(t, random)
		if random.IntN(4) > 0 {
			r.Nonce, r.Node, r.Task, r.Epoch, r.At = previous.Nonce, previous.Node, previous.Task, previous.Epoch, previous.At
		}
		previous = r
		want, err := Append(nil, r)
		if err != nil {
			t.Fatal(err)
		}
		if err := buffer.Add(r); err != nil {
			t.Fatal(err)
		}
		if got := buffer.at(i); string(got) != string(want)+"\n" {
			t.Fatalf("Add wrote line %d as\n%s, want\n%s", i, got, want)
		}
	}
}

// randomRecord sets some fields of a record, whichever there are.
func randomRecord(t *testing.T, random *rand.Rand) *Record {
	texts := []string{"", "a", "photos/2024/a b.jpg", "文件/图片.jpg", "a<b>&c", `"`, `\`, "\n", "\x7f", "b\xff", "\u2028", "…", "d41d8cd98f00b204e9800998ecf8427e"}
	text := func() string {
		if random.IntN(3) > 0 {
			return texts[random.IntN(5)]
		}
		return texts[random.IntN(len(texts))]
	}
	r := new(Record)
	v := reflect.ValueOf(r).Elem()
	for i := range v.NumField() {
		if random.IntN(4) > 0 {
			continue
		}
		switch f := v.Field(i); f.Interface().(type) {
		case string, Outcome, Sighting, Former:
			f.SetString(text())
		case int, int64:
			f.SetInt(random.Int64() >> random.IntN(64))
		case uint64:
			f.SetUint(random.Uint64() >> random.IntN(64))
		case bool:
			f.SetBool(true)
		case []byte:
			f.SetBytes([]byte(text()))
		case time.Time:
			f.Set(reflect.ValueOf(time.Unix(random.Int64N(1<<33), random.Int64N(1e9)/1000*1000).UTC()))
		case map[string]string:
			f.Set(reflect.ValueOf(map[string]string{"md5": text(), "crc64nvme": text()}))
		case []string:
			f.Set(reflect.ValueOf([]string{text() + text() + text(), text()}[random.IntN(2):]))
		case *Evidence:
			if random.IntN(2) == 0 {
				r.Evidence = EvidenceOf(randomRecord(t, random), random.Uint64N(1000))
				r.Evidence.BeforeRestart = random.IntN(2) == 0
				r.Evidence.ETagMismatch = random.IntN(4) == 0
			}
		case *Copy:
			r.LastCopy = &Copy{Size: random.Int64N(9) - 1, ModTime: r.ModTime, ETag: text(), StoredAt: r.StoredAt}
		case *History:
			r.History = &History{Versions: random.Int64N(100), Deleted: random.IntN(2) == 0}
		case *Entry:
			r.Entry = &Entry{Index: random.Int64N(100), State: EntryCopied, SourceID: text(), Lock: &Lock{LegalHold: true}}
		case *int64:
			n := random.Int64()
			f.Set(reflect.ValueOf(&n))
		default:
			t.Fatalf("no value for field %s", v.Type().Field(i).Name)
		}
	}
	return r
}

// TestRecordsNeedLittleMemory bounds what one more record costs a listing, and a reader of it.
func TestRecordsNeedLittleMemory(t *testing.T) {
	at := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	r := &Record{Key: "photos/2024/a.jpg", Outcome: Skipped, Size: 4096, ModTime: at, Version: "d41d8cd98f00b204e9800998ecf8427e", Task: 7, Epoch: 3, Node: "n1", At: at}
	var l Buffer
	if err := l.Add(r); err != nil {
		t.Fatal(err)
	}
	line := bytes.Clone(bytes.TrimSuffix(l.at(0), []byte("\n")))
	add := func() {
		l.text, l.lines = l.text[:0], l.lines[:0]
		_ = l.Add(r)
	}
	if n := testing.AllocsPerRun(100, add); n > 0 {
		t.Errorf("writing a record takes %v allocations, want none", n)
	}
	if n := testing.AllocsPerRun(100, func() { _, _ = Decode(line) }); n > 4 {
		t.Errorf("reading a record takes %v allocations, want 4 at most: itself and its texts", n)
	}
}

// A new field silently disables the fast path, which the other tests would then not exercise.
func TestFastPathKnowsEveryField(t *testing.T) {
	if !plainRecords {
		t.Errorf("Record no longer has %d fields; add the new ones to appendRecord and update knownFields", knownFields)
	}
}

func TestTimesAreEncodedAsInPackageTime(t *testing.T) {
	for _, year := range []int{-1, 0, 7, 999, 1970, 2024, 9999, 10000} {
		for _, nanos := range []int{0, 1, 10, 1000, 120_000_000, 100_000_001, 999_999_999} {
			for _, zone := range []*time.Location{time.UTC, time.Local, time.FixedZone("", 5400)} {
				for _, at := range []time.Time{time.Date(year, 1, 2, 0, 0, 0, nanos, zone), time.Date(year, 12, 31, 23, 59, 50, nanos, zone)} {
					want, err := at.MarshalJSON()
					w := recordWriter{ok: true}
					w.time("", at)
					if w.ok != (err == nil) || string(w.b) != string(want) {
						t.Errorf("time(%v) = %s, %v, want %s, %v", at, w.b, w.ok, want, err == nil)
					}
				}
			}
		}
	}
}
