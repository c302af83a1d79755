package urlformat

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

func randomText(r *rand.Rand, most int, pieces ...string) string {
	var text strings.Builder
	for range r.IntN(most + 1) {
		text.WriteString(pieces[r.IntN(len(pieces))])
	}
	return text.String()
}

// TestTablesWrittenEqualRowsRead writes tables with encoding/csv, in any order of the columns.
func TestTablesWrittenEqualRowsRead(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		names := []string{[]string{"url", "picture"}[r.IntN(2)], "name", "note"}
		order := r.Perm(len(names))
		var text strings.Builder
		w := csv.NewWriter(&text)
		w.Comma, w.UseCRLF = []rune(",;\t")[r.IntN(3)], r.IntN(2) == 0
		records := [][]string{names}
		var want []string
		for i := range 1 + r.IntN(6) {
			address := fmt.Sprint(i, randomText(r, 3, "a", ",", ";", "%2B", "?b=c"))
			key := fmt.Sprint("k", randomText(r, 3, " ", ",", ";", `"`, "é", "#", `\`), i)
			note := randomText(r, 4, "a b", ",", ";", `"`, "\t", "#")
			if i > 0 {
				note += randomText(r, 2, "\n", "\nx")
			}
			records, want = append(records, []string{"U/" + address, key, note}), append(want, address+">"+key)
		}
		for i, record := range records {
			records[i] = []string{record[order[0]], record[order[1]], record[order[2]]}
		}
		if err := w.WriteAll(records); err != nil {
			t.Fatal(err)
		}
		rows, _, err := readAll(t, "", text.String())
		if got := summarize(rows); got != strings.Join(want, "|") || err != nil {
			t.Errorf("seed %d: reading %q = %q, %v; want %q", seed, &text, got, err, want)
		}
	}
}

// TestAnyTextGivesSafeRows checks that no line is lost, that net/url sends each URL as it is, and that
// no key leads outside.
func TestAnyTextGivesSafeRows(t *testing.T) {
	pieces := []string{
		"\nU/", "\nU/", "\nU/", "U/", "\n", "\n out=", "\n dir=", "url", "a.jpg", "/", "..", "%2e", "%2F", "%", "?", "#", ",", ";",
		"\t", " ", `"`, "'", `\`, "é", "{", "|", "[", "@", "1", "\x01",
	}
	for seed := range uint64(1000) {
		text := randomText(rand.New(rand.NewPCG(seed, 2)), 30, pieces...) + "\n"
		rows, _, err := readAll(t, "", text)
		if err != nil {
			continue
		}
		if want := strings.Count(text, "\n"); len(rows) != want {
			t.Errorf("seed %d: %q has %d rows, want %d", seed, text, len(rows), want)
		}
		for _, row := range rows {
			if strings.ContainsAny(row.URL+row.Problem, "\t\n") {
				t.Errorf("seed %d: %q has the row %+v, which would break a stored line", seed, text, row)
			}
			if row.Kind != listformat.Entry || row.Problem != "" {
				continue
			}
			u, err := url.Parse(row.URL)
			if err != nil || "http://"+u.Host+u.RequestURI() != row.URL {
				t.Errorf("seed %d: %q has the URL %q, which is sent as %v, %v", seed, text, row.URL, u, err)
			}
			if row.Key == "" || slices.Contains(strings.Split(row.Key, "/"), "..") {
				t.Errorf("seed %d: %q has the key %q", seed, text, row.Key)
			}
		}
	}
}

func TestUniqueKeysSuitADisk(t *testing.T) {
	const seed = 3
	r := rand.New(rand.NewPCG(seed, 3))
	owners, dirs := map[string]string{}, map[string]bool{}
	for range 3000 {
		address := randomText(r, 1, "http://h:8", "https://h:8", "http://m")
		address += randomText(r, 8, "/", "/a", ".jpg", "/%2e%2e", "%00", "%FF", "?a", "/"+strings.Repeat("é", 150))
		if !isWebURL(address) {
			continue
		}
		key := uniqueKey(address, "")
		if owner, taken := owners[key]; taken && owner != address {
			t.Fatalf("seed %d: %q and %q both have the key %q", seed, owner, address, key)
		}
		owners[key] = address
		for dir := path.Dir(key); dir != "."; dir = path.Dir(dir) {
			dirs[dir] = true
		}
		tooLong := slices.ContainsFunc(strings.Split(key, "/"), func(s string) bool { return len(s) > 200 }) || len(key) > 700
		if tooLong || key != path.Clean("/" + key)[1:] || !utf8.ValidString(key) || strings.ContainsAny(key, "\x00:?") {
			t.Fatalf("seed %d: uniqueKey(%q) = %q, which a disk cannot store", seed, address, key)
		}
	}
	for key := range owners {
		if dirs[key] {
			t.Errorf("seed %d: the key %q is also a directory", seed, key)
		}
	}
}

// Users' destinations hold these keys, so they must never change.
func TestUniqueKeysAreStable(t *testing.T) {
	checkLists(t, map[string]listCase{"unique": {
		options: "key_style=unique", text: "U/d/a.jpg?w=1\nU/b\n out=../x.tar\n",
		want: "d/a.jpg?w=1>h/d/a-362aa019df068e4d.jpg|b>x-af126e19026caa4a.tar",
	}})
}
