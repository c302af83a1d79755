//go:build integration

package lists_test

import (
	"encoding/csv"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// The pieces of random URLs. wget and aria2 each differ from browsers in some other characters.
var (
	commonPieces = []string{"a", " b", "é", "教程", "%2B", "%2b", "%20", "%E6%95%99", "+", ",", ";", "=", "&", "(1)", "'c", `"c`, "<", "[0]", "~", "@", ":"}
	wgetPieces   = slices.Concat(commonPieces, []string{"{", "|", "^", "`", "%z", "/../d", "/./d"})
)

// randomList makes URLs, and writes them in the forms that Brigade reads.
type randomList struct {
	*rand.Rand
	urls []string
}

func newRandomList(seed uint64, site string, pathPieces []string) *randomList {
	l := &randomList{Rand: rand.New(rand.NewPCG(seed, 5))}
	for i := range 30 {
		address := fmt.Sprintf("%s/x/d%s/%d%s.bin", site, l.text(pathPieces), i, l.text(commonPieces))
		l.urls = append(l.urls, address+l.pick("", "", "?q"+l.text(commonPieces))+l.pick("", "", "#top"))
	}
	return l
}

func (l *randomList) pick(choices ...string) string { return choices[l.IntN(len(choices))] }

func (l *randomList) text(pieces []string) (text string) {
	for range l.IntN(4) {
		text += l.pick(pieces...)
	}
	return text
}

// lines returns the text of one or more lines for each URL.
func (l *randomList) lines(format func(i int, address string) string) string {
	var text strings.Builder
	for i, address := range l.urls {
		text.WriteString(format(i, address) + "\n" + l.pick("", "", "\n"))
	}
	return text.String()
}

func (l *randomList) plain() string {
	end := l.pick("", "\r")
	return l.lines(func(_ int, address string) string {
		return l.pick("", " ") + strings.Replace(address, "http", l.pick("http", "HTTP"), 1) + l.pick("", " ") + end
	})
}

func (l *randomList) aria2() string {
	return l.lines(func(i int, address string) string {
		return l.pick("", "# a comment\n") + address + l.pick("", "\n  dir=sub/dir") + l.pick("", "\n split=1") +
			fmt.Sprintf("\n%sout=%d%s", l.pick(" ", "\t"), i, l.text([]string{"a", " b", "é", ",", "/c", "#", "="}))
	})
}

func (l *randomList) table(t *testing.T, header bool) string {
	var text strings.Builder
	w := csv.NewWriter(&text)
	w.Comma, w.UseCRLF = rune(l.pick(",", ";", "\t")[0]), l.IntN(2) == 0
	var records [][]string
	if header {
		records = append(records, []string{"id", l.pick("url", "photo"), "caption"})
	}
	for i, address := range l.urls {
		records = append(records, []string{fmt.Sprint(i), address, "a caption" + l.text(commonPieces)})
	}
	if err := w.WriteAll(records); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func (l *randomList) forms(t *testing.T) map[string]string {
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(l.plain())
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{
		"plain": l.plain(), "gzip": gzipped(l.plain()), "UTF-16": wide,
		"table": l.table(t, true), "table without a header": l.table(t, false),
		"keys":     l.lines(func(i int, address string) string { return fmt.Sprintf("%s\t%d.bin", address, i) }),
		"captions": l.lines(func(_ int, address string) string { return `a 12" caption, too` + "\t" + address }),
		"Google":   "TsvHttpData-1.0\n" + l.lines(func(_ int, address string) string { return address }),
	}
}

// download runs another program in dir, without the user's settings and proxies.
func download(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed: run test/setup.sh install", program)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "LC_ALL=C.UTF-8"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}

func TestRequestsEqualThoseOfWget(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startEchoSite(t, b)
	for seed := range uint64(3) {
		l := newRandomList(seed, site.URL, wgetPieces)
		forms := l.forms(t)
		download(t, b.Dir, "wget", "--no-config", "--no-iri", "-nv", "-O", os.DevNull, "-i", writeFile(t, b.Dir, "wget.txt", forms["plain"]))
		want := site.take()
		for name, text := range forms {
			b.Run(exitcode.OK, "copy", "urllist:"+writeFile(t, b.Dir, "list", text), t.TempDir())
			if got := site.take(); !slices.Equal(got, want) || len(got) != len(l.urls) {
				t.Errorf("seed %d, %s: Brigade requested\n%q, but wget requested\n%q", seed, name, got, want)
			}
		}
	}
}

func TestRequestsAndFilesEqualThoseOfAria2(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startEchoSite(t, b)
	for seed := range uint64(3) {
		list := writeFile(t, b.Dir, "aria2.txt", newRandomList(seed, site.URL, commonPieces).aria2())
		theirs, ours := t.TempDir(), t.TempDir()
		download(t, theirs, "aria2c", "--no-conf", "--enable-dht=false", "-j", "30", "-i", list)
		want := site.take()
		b.Run(exitcode.OK, "copy", "urllist:"+list, ours)
		if got := site.take(); !slices.Equal(got, want) || len(got) == 0 {
			t.Errorf("seed %d: Brigade requested\n%q, but aria2 requested\n%q", seed, got, want)
		}
		if got, want := readTree(t, ours), readTree(t, theirs); !maps.Equal(got, want) {
			t.Errorf("seed %d: Brigade wrote\n%q, but aria2 wrote\n%q", seed, got, want)
		}
	}
}

func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
