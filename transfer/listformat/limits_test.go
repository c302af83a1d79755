package listformat

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// endless repeats a text forever.
type endless struct {
	text string
	at   int
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.text[e.at:])
	e.at = (e.at + n) % len(e.text)
	return n, nil
}

func TestRowsAreLimited(t *testing.T) {
	for name, test := range map[string]struct{ head, repeated string }{
		"open quote":        {"key,size\na,1\n\"b,1\n", "text\n"},
		"open quote in TSV": {"key\tsize\na\t1\n\"b\t1\n", "\n"},
		"one line":          {"key,size\na,1\n", "xxxxxxxx"},
		"inventory":         {"\"b\",\"k\"\n\"b\",\"l\"\n", "xxxxxxxx"},
	} {
		file := &countingReader{r: io.MultiReader(strings.NewReader(test.head), &endless{text: test.repeated})}
		r, _, err := NewFormed(io.LimitReader(file, 8*MaxRow), Form{})
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		var bad *Error
		if !errors.As(err, &bad) || bad.Line != 3 || file.n > 2*MaxRow {
			t.Errorf("%s: reading = %v after %d bytes, want an error in line 3 within %d", name, err, file.n, 2*MaxRow)
		}
	}
	wide := "key,size,note\na,1," + strings.Repeat("x", MaxRow-5) + "\n"
	if got, err := read([]byte(wide)); err != nil || got != keyHeader+"\na\t1\n" {
		t.Errorf("reading a row at the limit = %.40q, %v; want its key", got, err)
	}
}

func TestCompressionIsLimited(t *testing.T) {
	bomb := bytes.Repeat(zipped(t, strings.Repeat("photos/pic.jpg\n", 70_000)), 2000)
	nested := []byte("a\n")
	for range maxLayers + 1 {
		nested = zipped(t, string(nested))
	}
	for name, data := range map[string][]byte{"bomb": bomb, "bomb in gzip": zipped(t, string(bomb)), "layers": nested} {
		r, _, err := NewFormed(bytes.NewReader(data), Form{})
		var n int64
		if err == nil {
			n, err = io.CopyN(io.Discard, r, 4*ratioGrace)
		}
		var bad *Error
		if !errors.As(err, &bad) || !strings.Contains(bad.Text, "decompress it") {
			t.Errorf("%s: reading = %v after %d bytes, want advice to unpack it", name, err, n)
		}
	}
}

// TestRegularListsCompressWithinTheLimit uses the most compressible list that is realistic: an
// inventory of consecutive keys under a long prefix, with every other column constant.
func TestRegularListsCompressWithinTheLimit(t *testing.T) {
	var text strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&text, `"bucket","%s%09d.jpg","0","2024-01-01T00:00:00.000Z","d41d8cd98f00b204e9800998ecf8427e"`+"\n",
			strings.Repeat("directory/", 30), i)
	}
	if ratio := text.Len() / len(zipped(t, text.String())); ratio >= maxRatio {
		t.Errorf("gzip compresses the list by a factor of %d, want less than %d", ratio, maxRatio)
	}
	if CheckSize(MaxSize) != nil || CheckSize(MaxSize+1) == nil {
		t.Errorf("CheckSize = %v at the limit and %v above it, want nil and an error", CheckSize(MaxSize), CheckSize(MaxSize+1))
	}
}
