package keylist

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestListLines(t *testing.T) {
	type want struct {
		Line
		ok  bool
		err string
	}
	for text, w := range map[string]want{
		"":                  {},
		"# a\tb\tc":         {},
		"a b/c":             {Line{Key: "a b/c", Size: -1}, true, ""},
		"a\t":               {Line{Key: "a", Size: -1}, true, ""},
		"a\t0":              {Line{Key: "a"}, true, ""},
		`\b64:/w==` + "\t7": {Line{Key: "\xff", Size: 7}, true, ""},
		"a\t-1":             {err: "invalid size"},
		"a\t1e3":            {err: "invalid size"},
		"a\t1\t2":           {err: "too many columns (3)"},
		`\x`:                {err: "must be written as"},
		`\b64:???`:          {err: "decode key"},
		"\t5":               {err: "empty"},
		"a\rb":              {err: "carriage return"},

		"https://h/a?X-Amz-Signature=x": {err: "https://h/a?*** looks like a signed URL"},
		"HTTP://h/a?b\t5":               {err: "HTTP://h/a?*** looks like a signed URL"},
		` "http://h/a?sig=x"`:           {err: "?***"},
		"a?Expires=9&Signature=x":       {err: "a?*** looks like a signed URL"}, // its beginning was cut off
		"http://h/a":                    {Line{Key: "http://h/a", Size: -1}, true, ""},
		"is it?/a.jpg":                  {Line{Key: "is it?/a.jpg", Size: -1}, true, ""},
		`\b64:aHR0cDovL2gvYT9i`:         {Line{Key: "http://h/a?b", Size: -1}, true, ""},
	} {
		check(t, ParseKeyLine, text, w.Line, w.ok, w.err)
	}
	sum := strings.Repeat("0a", 16)
	for text, w := range map[string]want{
		"":                          {},
		"#http://h/x":               {},
		"http://h/a%20b/c?s=1":      {Line{Key: "a b/c", Origin: "http://h/a%20b/c?s=1", Size: -1}, true, ""},
		"https://h/a\tb\t5\t" + sum: {Line{Key: "b", Origin: "https://h/a", Size: 5, Digest: strings.Repeat("\x0a", 16)}, true, ""},
		"http://h/a\t\t5":           {Line{Key: "a", Origin: "http://h/a", Size: 5}, true, ""},
		"http://h/%ff":              {Line{Key: "\xff", Origin: "http://h/%ff", Size: -1}, true, ""},
		"http://h/é%2B":             {Line{Key: "é+", Origin: "http://h/%C3%A9%2B", Size: -1}, true, ""},
		"http://h/a ":               {Line{Key: "a", Origin: "http://h/a", Size: -1}, true, ""},
		"  ":                        {},
		"http://h":                  {err: "no path"},
		"http://h/\tx":              {Line{Key: "x", Origin: "http://h/", Size: -1}, true, ""},
		"h/a":                       {err: "http://"},
		"ftp://h/a":                 {err: "http://"},
		"http:///a":                 {err: "no host"},
		"http://u:p@h/a":            {err: "credentials"},
		"http://h/a#b":              {err: "fragment"},
		"http://h/a b":              {err: "contains a space"},
		"http://h/a   b.jpg":        {err: "contains a space"},
		"http://h/%zz":              {err: "invalid URL"},
		"http://h/a\tb\tx":          {err: "invalid size"},
		"http://h/a\tb\t1\txyz":     {err: "invalid MD5"},
		"http://h/a\tb\t1\t\t":      {err: "too many columns (5)"},
	} {
		check(t, ParseURLLine, text, w.Line, w.ok, w.err)
	}
}

func check(t *testing.T, parse func(string) (Line, bool, error), text string, want Line, ok bool, message string) {
	t.Helper()
	l, is, err := parse(text)
	if message != "" {
		if err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("%q: error %v, want %q", text, err, message)
		}
		return
	}
	if err != nil || is != ok || ok && l != want {
		t.Errorf("parsing %q = %+v, %v, %v, want %+v, %v, nil", text, l, is, err, want, ok)
	}
}

// FuzzListLine parses anything: what is taken can be written down and read again as the same.
func FuzzListLine(f *testing.F) {
	for _, text := range []string{"", "a", "a\t5", "#", `\b64:YQ==`, `\b64:aHR0cDovL2gvYT9i`, "http://h/a\tb\t5\t",
		"https://[::1]:8/x?y#z", "http://h/a\t\t\t" + strings.Repeat("ab", 32), "http://h/%2e%2e/\t\xff"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "\n") {
			return // no line
		}
		if l, ok, err := ParseKeyLine(text); err == nil && ok {
			if l.Key == "" || l.Size < -1 || l.Origin != "" {
				t.Fatalf("ParseKeyLine(%q) = %+v, want a key, a size of at least -1 and no origin", text, l)
			}
			again, ok, err := ParseKeyLine(EncodeKey(l.Key))
			if err != nil || !ok || again.Key != l.Key {
				t.Fatalf("%q: key %q comes back as %q: %v", text, l.Key, again.Key, err)
			}
		}
		l, ok, err := ParseURLLine(text)
		if err != nil || !ok || l.Problem != "" {
			return
		}
		if l.Key == "" || l.Size < -1 || !strings.HasPrefix(strings.ToLower(l.Origin), "http") || l.Digest != "" && len(l.Digest) < 16 || strings.ContainsAny(l.Origin, "\t\r\n #") {
			t.Fatalf("parsing %q = %+v, want a key, a size of at least -1, a clean HTTP origin and no short digest", text, l)
		}
		// It goes through a segment unchanged.
		data, err := packEntries([]Entry{{Source: *l.Object(), Result: compare.Unseen, Size: l.Size}})
		if err != nil {
			t.Fatal(err)
		}
		line, err := record.Decompress(data)
		if err != nil {
			t.Fatal(err)
		}
		back, err := ParseEntry(strings.TrimSuffix(string(line), "\n"))
		if err != nil || back.Source.Key != l.Key || back.Source.Origin != l.Origin || back.Size != l.Size || back.Source.Sums != SumsOfDigest(l.Digest) {
			t.Fatalf("%q: %+v came back as %+v: %v", text, l, back, err)
		}
	})
}

// TestListProblems: lines that are wrong and keys that come twice are named by their numbers, in one line.
func TestListProblems(t *testing.T) {
	for text, want := range map[string]string{
		"a\nb\n":                    "",
		"a\t3 \nb\t4  \n":           "",
		"a\nb\t5\nb\n":              "line 3: duplicates the key on line 2; remove one of the two lines",
		"# x\n\na\tx\nb\na\t1\t2\n": `line 3: invalid size "x": expected a number of bytes; line 5: too many columns (3); expected KEY, optionally followed by a tab and SIZE`,
		"a\n" + strings.Repeat("x", MaxLine+1) + "\nb\n": "line 2: longer than 16384 bytes",
		strings.Repeat("a\t\t\t\n", 9):                   "and 4 more",
	} {
		l := &List{Text: packText(t, &fakeSpool{data: map[[32]byte][]byte{}}, text)}
		_, err := l.Check(t.Context(), t.TempDir())
		var bad *Error
		if want == "" && err != nil || want != "" && (!errors.As(err, &bad) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.30q: %v, want %q", text, err, want)
		}
	}
}

// TestRepeatsInFiles finds keys that come again far away, with many sorted runs, and leaves no files.
func TestRepeatsInFiles(t *testing.T) {
	dir := t.TempDir()
	r, err := newDuplicateFinder(dir)
	if err != nil {
		t.Fatal(err)
	}
	r.chunkSize = 100
	want := map[int64]int64{}
	for i := range int64(5000) {
		key := i
		if i%977 == 500 {
			key = i / 2
			want[i] = i / 2
		}
		if i == 4000 {
			key, want[i] = 250, 250 // a third time
		}
		if err := r.add(fmt.Sprint(key), i+1); err != nil {
			t.Fatal(err)
		}
	}
	err = r.find(func(line, first int64) {
		if w, ok := want[line-1]; !ok || w != first-1 {
			t.Errorf("line %d names the key of line %d", line, first)
		}
		delete(want, line-1)
	})
	if err != nil || len(want) > 0 {
		t.Errorf("not found: %v, %v", want, err)
	}
	if err := r.close(); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("ReadDir() = %v, %v, want no files left", left, err)
	}
}

// TestPackedTexts reads a text of several segments from many places.
func TestPackedTexts(t *testing.T) {
	var b bytes.Buffer
	rnd := rand.New(rand.NewPCG(1, 1))
	for b.Len() < 2*textPiece+1000 {
		fmt.Fprintf(&b, "%d/%x\n", b.Len(), rnd.Uint64())
	}
	b.WriteString("the last line has no end")
	text := b.String()
	spool := &fakeSpool{data: map[[32]byte][]byte{}}
	packed := packText(t, spool, text)
	if again := packText(t, spool, text); again.(*spoolText).name != packed.(*spoolText).name {
		t.Error("the same text has another name")
	}
	if parts, err := TextSegments(t.Context(), spool, packed.(*spoolText).name); err != nil || len(parts) != 3 || len(spool.data) != 4 {
		t.Errorf("%d parts of %d segments: %v", len(parts), len(spool.data), err)
	}
	size, version, err := packed.Stat(t.Context())
	if err != nil || size != int64(len(text)) {
		t.Fatalf("%d bytes of %d: %v", size, len(text), err)
	}
	for _, off := range []int{0, 1, textPiece - 1, textPiece, textPiece + 5, len(text) - 1, len(text)} {
		r, err := packed.Open(t.Context(), version, int64(off))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		if err != nil || string(got) != text[off:] {
			t.Errorf("from %d: %d bytes, %v", off, len(got), err)
		}
	}
	if _, err := packed.Open(t.Context(), "other", 0); store.ClassOf(err) != store.Changed {
		t.Errorf("another version: %v", err)
	}
}

// packText puts a text into a bench's spool.
func packText(t *testing.T, s record.Spool, text string) Text {
	t.Helper()
	name, err := PackText(t.Context(), strings.NewReader(text), s.Put)
	if err != nil {
		t.Fatalf("PackText() error = %v, want nil", err)
	}
	return SpoolText(s, name)
}

// packEntries packs entries as a scan does.
func packEntries(entries []Entry) ([]byte, error) {
	var b bytes.Buffer
	for i := range entries {
		AppendEntry(&b, &entries[i])
	}
	return record.Compress(b.Bytes())
}

// fakeSpool keeps segments in memory.
type fakeSpool struct {
	mu   sync.Mutex
	data map[[32]byte][]byte
}

func (s *fakeSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	if len(data) > record.MaxSegment {
		return [32]byte{}, fmt.Errorf("segment of %d bytes", len(data))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	name := sha256.Sum256(data)
	s.data[name] = data
	return name, nil
}

func (s *fakeSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d, ok := s.data[name]; ok {
		return d, nil
	}
	return nil, errors.New("no such segment")
}
