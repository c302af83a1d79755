package keylist

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// readListFile checks a list file as import does, and returns its keys and line counts.
func readListFile(t *testing.T, dir string, data []byte, form listformat.Form) (keys []string, c tally.Counts, err error) {
	t.Helper()
	path := filepath.Join(dir, "list")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	list := &List{Text: FormedText(path, form)}
	sum, err := list.Check(t.Context(), dir)
	if err != nil {
		return nil, c, err
	}
	r, err := list.Text.Open(t.Context(), sum.Version, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for lines := NewLineReader(r, 0); ; {
		text, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return keys, c, nil
		}
		if err != nil {
			t.Fatal(err)
		}
		line, ok, err := list.Parse(text)
		if err != nil {
			t.Fatalf("parse(%q) = %v after Check succeeded", text, err)
		}
		c = c.Add(list.LineCounts(text))
		if ok {
			keys = append(keys, line.Key)
			c.Listed++
		}
	}
}

// listWriter writes a random list and records what a reader must find in it.
type listWriter struct {
	*rand.Rand
	lines []string
	keys  []string
	want  tally.Counts
}

// awkward returns text that contains none of the characters in without.
func (w *listWriter) awkward(without string) string {
	pieces := []string{
		"#", `"`, `""`, `"Lotus" pond`, `12"`, ",", ";", "\t", "\n", " ", `\`, `\b64:`, "%20", "%", "+", "'", "./",
		"照片", "\u3000", "😀", "a", "key", "# key, size",
	}
	var b strings.Builder
	for range w.IntN(4) {
		if piece := pieces[w.IntN(len(pieces))]; !strings.ContainsAny(piece, without) {
			b.WriteString(piece)
		}
	}
	return b.String()
}

// key returns a new key. The first one is ordinary, so that the list resembles no other format.
func (w *listWriter) key(without string) string {
	key := "first"
	if n := len(w.keys); n > 0 {
		key = fmt.Sprintf("%sk%dx%s", w.awkward(without), n, w.awkward(without))
	}
	w.keys = append(w.keys, key)
	return key
}

func (w *listWriter) add(line string, c tally.Counts) {
	c.Continued = int64(strings.Count(line, "\n"))
	c.Lines = 1 + c.Continued
	w.lines, w.want = append(w.lines, line), w.want.Add(c)
}

// rows writes up to 30 rows with blank lines between them, and comments if the format has them.
func (w *listWriter) rows(comments bool, row func() string) {
	for range 1 + w.IntN(30) {
		w.add(row(), tally.Counts{Listed: 1})
		if w.IntN(6) == 0 {
			w.add("", tally.Counts{Blanks: 1})
		}
		if comments && w.IntN(6) == 0 {
			w.add("# note "+w.awkward("\n"), tally.Counts{Comments: 1})
		}
	}
}

// table writes a table with its columns in random order. cell returns a column's next value.
func (w *listWriter) table(names []string, join func([]string) string, cell func(name string) string) {
	w.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	if w.IntN(3) == 0 {
		w.add("# exported, \"today", tally.Counts{Comments: 1})
	}
	w.add(join(names), tally.Counts{Headers: 1})
	w.rows(false, func() string {
		cells := make([]string, len(names))
		for i, name := range names {
			cells[i] = cell(name)
		}
		return join(cells)
	})
}

// quoting joins cells as encoding/csv does, with one of the usual separators.
func (w *listWriter) quoting() func([]string) string {
	separator := []rune(",;\t")[w.IntN(3)]
	return func(cells []string) string {
		var b strings.Builder
		c := csv.NewWriter(&b)
		c.Comma = separator
		_ = c.WriteAll([][]string{cells})
		return strings.TrimSuffix(b.String(), "\n")
	}
}

// keyCell returns a function that fills the columns key, size and note.
func (w *listWriter) keyCell(without string) func(string) string {
	return func(name string) string {
		switch name {
		case "key":
			return w.key(without)
		case "size":
			return fmt.Sprint(w.IntN(1000))
		}
		return "n" + w.awkward(without) + "n"
	}
}

// file encodes the list with random line ends, character encoding and compression.
func (w *listWriter) file() []byte {
	end := []string{"\n", "\r\n", "\r"}[w.IntN(3)]
	if w.want.Continued > 0 && end == "\r" {
		end = "\n"
	}
	text := strings.Join(w.lines, end)
	if w.lines[len(w.lines)-1] == "" || w.IntN(2) == 0 {
		text += end
	}
	data := []byte(text)
	switch encoding := w.IntN(5); encoding {
	case 0:
		data = []byte("\ufeff" + text)
	case 1, 2:
		data = nil
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			pair := []byte{byte(unit), byte(unit >> 8)}
			if encoding == 2 {
				slices.Reverse(pair)
			}
			data = append(data, pair...)
		}
	}
	if w.IntN(4) == 0 {
		return gzipped(data)
	}
	return data
}

func gzipped(data []byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(data)
	_ = z.Close()
	return b.Bytes()
}

var listWriters = map[string]struct {
	form  listformat.Form
	write func(w *listWriter)
}{
	"plain": {write: func(w *listWriter) {
		w.rows(true, func() string { return EncodeKey(w.key("")) + []string{"", "\t7"}[w.IntN(2)] })
	}},
	"find": {write: func(w *listWriter) {
		w.rows(true, func() string { return "./" + w.key("\t\n") })
	}},
	"quoted": {write: func(w *listWriter) {
		w.rows(true, func() string { return `"` + strings.ReplaceAll(w.key("\n"), `"`, `""`) + `"` })
	}},
	"cut": {listformat.Form{Cut: "/data/"}, func(w *listWriter) {
		w.rows(true, func() string { return "/data/" + w.key("\t\n ") })
	}},
	"inventory": {write: func(w *listWriter) {
		w.rows(true, func() string { return `"bucket","` + url.QueryEscape(w.key("")) + `","7"` })
	}},
	"CSV": {write: func(w *listWriter) {
		w.table([]string{"key", "size", "note"}, w.quoting(), w.keyCell("\n"))
	}},
	"CSV with line breaks": {write: func(w *listWriter) {
		// With separators or numbers after a line break, a cell may look like a second row.
		w.table([]string{"key", "size", "note"}, w.quoting(), w.keyCell(",;\t2"))
	}},
	"TSV without quoting": {write: func(w *listWriter) {
		cell := w.keyCell("\t\n")
		w.table([]string{"key", "size", "note"}, func(cells []string) string { return strings.Join(cells, "\t") },
			func(name string) string {
				if name == "note" {
					return []string{"", `"Lotus" pond `, `"a" or "b`}[w.IntN(3)] + cell(name) + []string{"", `"`}[w.IntN(2)]
				}
				if name == "key" {
					key := strings.TrimLeft(cell(name), `"`) // A leading quote would be ambiguous.
					w.keys[len(w.keys)-1] = key
					return key
				}
				return cell(name)
			})
	}},
}

// TestListRowsWrittenEqualKeysRead writes random lists in every format. The keys read must equal the
// keys written, and each line must be counted as what it was written as.
func TestListRowsWrittenEqualKeysRead(t *testing.T) {
	dir := t.TempDir()
	for name, format := range listWriters {
		for seed := range uint64(25) {
			w := &listWriter{Rand: rand.New(rand.NewPCG(seed, 1))}
			format.write(w)
			keys, counts, err := readListFile(t, dir, w.file(), format.form)
			if err != nil || !slices.Equal(keys, w.keys) || counts != w.want {
				t.Errorf("%s, seed %d: reading %q = %q, %+v, %v; want %q, %+v",
					name, seed, w.lines, keys, counts, err, w.keys, w.want)
				break
			}
		}
	}
}

// TestStrayQuotesNeverSwallowRows adds an opening quote to a random cell, and mostly a closing quote
// to a later row. Either every row is read, or the error names the line of the first quote.
func TestStrayQuotesNeverSwallowRows(t *testing.T) {
	dir := t.TempDir()
	headers := [][]string{
		{"key", "size", "note"}, {"key", "size"}, {"key", "owner"}, {"key", "date", "note"},
	}
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		names, separator := slices.Clone(headers[rnd.IntN(len(headers))]), []string{",", ";", "\t"}[rnd.IntN(3)]
		rnd.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		const rows = 6
		table := [][]string{names}
		for i := range rows {
			values := map[string]string{"key": fmt.Sprint("f", i), "size": "1"}
			var cells []string
			for _, name := range names {
				cells = append(cells, values[name])
			}
			table = append(table, cells)
		}
		opens := 1 + rnd.IntN(rows)
		cell := &table[opens][rnd.IntN(len(names))]
		*cell = `"` + *cell
		if closes := opens + 1 + rnd.IntN(3); closes <= rows {
			table[closes][rnd.IntN(len(names))] += `"`
		}
		var text strings.Builder
		for _, cells := range table {
			text.WriteString(strings.Join(cells, separator) + "\n")
		}
		keys, _, err := readListFile(t, dir, []byte(text.String()), listformat.Form{})
		line := fmt.Sprintf("line %d: ", opens+1)
		if err == nil && len(keys) != rows || err != nil && !strings.HasPrefix(err.Error(), line) {
			t.Fatalf("seed %d: reading %q = %q, %v; want %d keys or an error in %s", seed, &text, keys, err, rows, line)
		}
	}
}

func TestAwkwardLists(t *testing.T) {
	dir := t.TempDir()
	cut := listformat.Form{Cut: "/d/"}
	var keys listformat.Form
	for name, test := range map[string]struct {
		form listformat.Form
		text string
		want string // the keys joined by "|", or the start of the error
	}{
		"quote in a TSV cell":        {keys, "key\tsize\tnote\na\t1\t\"Lotus\" pond\nb\t1\tx\n", "a|b"},
		"quote in a TSV key":         {keys, "key\tsize\n\"a\" and \"b\"\t1\n", `"a" and "b"`},
		"quotes not doubled":         {keys, "\"key\"\t\"size\"\n\"a \"b\" c\"\t\"1\"\n", `a "b" c`},
		"note of two lines":          {keys, "key,size,note\na,1,\"Dear Sir,\nthanks, and bye, Bob\"\nb,2,\n", "a|b"},
		"JSON in a note":             {keys, "key,size,note\na,1,\"{\n \"\"b\"\": [1,2,3]\n}\"\nb,1,x\n", "a|b"},
		"numbers in a note":          {keys, "key,size,note\na.jpg,1,\"x\n1,2,3\n4,5,6\"\nb,1,x\n", "a.jpg|b"},
		"prose without a size":       {keys, "key,owner\na,\"Dear Sir\nthanks, Bob\"\nb,x\n", "a|b"},
		"TSV note of two lines":      {keys, "key\tnote\tsize\na.jpg\t\"see\nb.jpg\"\t1\n", "a.jpg"},
		"stray quotes, size as text": {keys, "key,size,note\na.jpg,1,\"best\nb.jpg,1 KB,12\"\n", "line 2: invalid table row"},
		"stray quotes, no size":      {keys, "key\tnote\tsize\na\t\"best\tn/a\nb\t12\"\t1\n", "line 2: invalid table row"},
		"stray quotes, short row":    {keys, "note\tkey\tsize\n\"best\ta.jpg\n12\"\tb.jpg\t1\n", "line 2: invalid table row"},
		"error after two lines":      {keys, "key,size,note\n\na,1,\"x\ny\"\nb,z,\n", `line 5: invalid size "z"`},
		"short rows in quotes":       {keys, "key,size,note\na,1,\"x\nb,2\nc,3\"\n", "line 2: invalid table row"},
		"unquoted comma in a key":    {keys, "size,key\n1,a,b.jpg\n", "line 2: the row has more cells"},
		"concatenated tables":        {keys, "key,size\na,1\nkey,size\nb,2\n", "a|b"},
		"size with a point":          {keys, "key,size\na,3.0\nb,\nc,3.000\n", `line 4: invalid size "3.000"`},
		"CR CR LF":                   {keys, "size,key\r\r\n1,a\r\r\n", "a"},
		"mixed line ends":            {keys, "key,size,note\na,1,x\rb,1,y\n", "line 2: the line contains a carriage"},
		"mixed ends in a comment":    {keys, "a\n# x\rb\n", "line 2: the comment contains a carriage return"},
		"CR with cut":                {cut, "/d/a\t1\r/d/b\t1\r", "a|b"},
		"hash from find":             {keys, "./a\n./#1 hits.mp3\t3\n./\\b64:YQ==\n", `a|#1 hits.mp3|\b64:YQ==`},
		"hash in a table":            {keys, "key,size\n#1,3\n", "#1"},
		"padded key in a table":      {keys, "key,size\n a ,3\n", " a "},
		"long line from find":        {keys, "./a\n./" + strings.Repeat("x", MaxLine) + "\n", "line 2: longer than 16384"},
	} {
		read, _, err := readListFile(t, dir, []byte(test.text), test.form)
		got := strings.Join(read, "|")
		if err == nil && got != test.want || err != nil && !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%s: reading %.80q = %q, %v; want %q", name, test.text, got, err, test.want)
		}
	}
}

func TestCheckAbandonsHopelessLists(t *testing.T) {
	for _, line := range []string{"a,1\n", "a,x\n"} {
		text := "key,size\n" + strings.Repeat(line, 2*hashesPerRun) + `"the end must not be converted`
		_, _, err := readListFile(t, t.TempDir(), []byte(text), listformat.Form{})
		var bad *Error
		if !errors.As(err, &bad) || bad.More == 0 || bad.More > hashesPerRun {
			t.Errorf("checking %q repeated = %v, want an error after at most %d lines", line, err, hashesPerRun)
		}
	}
}
