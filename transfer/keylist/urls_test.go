package keylist

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// convert returns the stored lines of a URL list, parsed. A line that names no object is the zero Line.
func convert(t *testing.T, text string) (*URLList, []Line) {
	t.Helper()
	list, err := ConvertURLs(t.Context(), strings.NewReader(text), nil)
	if err != nil {
		t.Fatalf("ConvertURLs(%.200q): %v", text, err)
	}
	t.Cleanup(func() { _ = list.Text.Close() })
	var lines []Line
	for stored := range strings.Lines(readFrom(t, list.Text, 0)) {
		line, _, err := ParseURLLine(strings.TrimSuffix(stored, "\n"))
		if err != nil || len(stored) > MaxLine {
			t.Fatalf("the stored line %.200q has %d bytes and the error %v", stored, len(stored), err)
		}
		lines = append(lines, line)
	}
	return list, lines
}

func TestTheFirstURLKeepsAKey(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 4))
		var text strings.Builder
		var want []Line
		owners, seen, entries := map[string]int{}, map[string]bool{}, int64(0)
		for number := 1; number < 40; number++ {
			key := fmt.Sprint(r.IntN(8))
			line := Line{Key: key, Origin: fmt.Sprintf("http://h/%s?%d", key, r.IntN(3)), Size: -1}
			text.WriteString(line.Origin + "\n")
			switch first := owners[key]; {
			case seen[line.Origin]:
				line = Line{}
				entries--
			case first > 0:
				line.Key, line.WantedKey = fmt.Sprint("line ", number), key
				line.Problem = fmt.Sprintf("line %d: line %d already has the same key; to give every URL a key of its own, "+
					"add an option to the list, as in urllist:FILE?key_style=unique", number, first)
			default:
				owners[key] = number
			}
			seen[line.Origin], want, entries = true, append(want, line), entries+1
		}
		list, got := convert(t, text.String())
		if fmt.Sprint(got) != fmt.Sprint(want) || list.Lines != entries {
			t.Fatalf("seed %d: %q has the %d entries %+v, want %d: %+v", seed, &text, list.Lines, got, entries, want)
		}
	}
}

func TestWarningNamesTheFirstInvalidLine(t *testing.T) {
	list, _ := convert(t, "http://h/a?1\nhttp://h/a?2\nftp://h/b\n")
	const want = "lines that will fail: 2 in all, first on line 2: line 1 already has"
	if len(list.Warnings) != 1 || !strings.HasPrefix(list.Warnings[0], want) {
		t.Errorf("the warnings are %q, want one that starts with %q", list.Warnings, want)
	}
}

func TestLinesNearTheLimitFailAlone(t *testing.T) {
	name := strings.Repeat("x", maxURLLine-len("http://h/?1"))
	_, lines := convert(t, "http://h/"+name+"?1\nhttp://h/"+name+"?2\nhttp://h/"+strings.Repeat("é", MaxLine/4)+"\nhttp://h/a\n")
	for i, want := range []string{name, "line 2", "line 3", "a"} {
		if lines[i].Key != want {
			t.Errorf("line %d has the key %.40q, want %.40q", i+1, lines[i].Key, want)
		}
	}
}

func TestPackOfATemporaryTextEqualsPackText(t *testing.T) {
	list, _ := convert(t, "http://h/a\n")
	spool := &fakeSpool{data: map[[32]byte][]byte{}}
	name, err := Pack(t.Context(), list.Text, spool.Put)
	if err != nil {
		t.Fatal(err)
	}
	if got := readFrom(t, SpoolText(spool, name), 0); got != "http://h/a\n" {
		t.Errorf("the packed text is %q, want the list", got)
	}
	if want := packText(t, spool, "http://h/a\n").(*spoolText).name; name != want {
		t.Errorf("Pack() = %x, want %x", name, want)
	}
}

func TestListOfAnotherSizeIsAnError(t *testing.T) {
	for _, size := range []int64{2, 4} {
		_, err := io.ReadAll(&sizedReader{io.NopCloser(bytes.NewReader([]byte("abc"))), size})
		if store.ClassOf(err) != store.Transient {
			t.Errorf("reading 3 bytes as %d returned %v, want a transient error", size, err)
		}
	}
}
