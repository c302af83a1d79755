// Package conftest provides golden-file and fuzz tests for the readers of other tools' job files.
package conftest

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/test/golden"
)

// Reader parses another tool's job file.
type Reader func(name string, data []byte) (*conf.Foreign, error)

// Golden converts each testdata/*.cfg file and compares the result with the matching .yaml file. It
// fails if there are fewer than minFiles input files.
func Golden(t *testing.T, minFiles int, read Reader) {
	for _, file := range testFiles(t, minFiles) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			f, err := read(filepath.Base(file), readFile(t, file))
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, strings.TrimSuffix(file, ".cfg")+".yaml", check(t, f))
		})
	}
}

// testFiles returns the names of testdata/*.cfg, and fails if there are fewer than minFiles.
func testFiles(t testing.TB, minFiles int) []string {
	files, err := filepath.Glob("testdata/*.cfg")
	if err != nil || len(files) < minFiles {
		t.Fatalf("found %d test files, want at least %d: %v", len(files), minFiles, err)
	}
	return files
}

func readFile(t testing.TB, name string) []byte {
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// check verifies that f and its YAML conversion describe the same job. It returns the YAML without
// secrets.
func check(t *testing.T, f *conf.Foreign) string {
	t.Helper()
	j, err := f.Job()
	if err != nil {
		t.Fatal(err)
	}
	withSecrets, err := f.YAML(true)
	if err != nil {
		t.Fatal(err)
	}
	again, err := conf.Parse("converted", []byte(withSecrets))
	if err != nil {
		t.Fatalf("cannot parse the converted job file: %v\n%s", err, withSecrets)
	}
	for _, s := range []struct{ a, b *conf.Side }{{&j.Source, &again.Source}, {&j.Destination, &again.Destination}} {
		if s.a.AccessKey != s.b.AccessKey || s.a.SecretKey != s.b.SecretKey {
			t.Error("the converted job file has different credentials")
		}
	}
	options := cmp.Options{cmp.FilterPath(func(p cmp.Path) bool { return strings.HasSuffix(p.String(), "Key") }, cmp.Ignore()),
		cmp.FilterPath(func(p cmp.Path) bool {
			ignored := []string{"written", "start", "stored", "parseWarnings", "presetOptions", "Notes"}
			return slices.Contains(ignored, p.String()) || strings.HasSuffix(p.String(), "SessionToken")
		}, cmp.Ignore())}
	if diff := cmp.Diff(j, again, options); diff != "" {
		t.Errorf("the converted job file describes a different job (-read +converted):\n%s", diff)
	}
	text, err := f.YAML(false)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range f.Given {
		if conf.IsSecret(g.Path) && len(g.Text) > 8 && strings.Contains(text, g.Text) {
			t.Errorf("the converted job file reveals the secret from %s", g.From)
		}
	}
	return text
}

// Fuzz fuzzes read, seeded with the files in testdata. For any input, read must return either an
// error or a job that can be converted to YAML.
func Fuzz(f *testing.F, read Reader) {
	for _, file := range testFiles(f, 1) {
		f.Add(readFile(f, file))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		foreign, err := read("job.cfg", data)
		if err != nil {
			return
		}
		if _, err := foreign.Job(); err == nil {
			check(t, foreign)
		}
	})
}

// Mutate runs read on copies of the testdata files in which random lines are dropped, duplicated,
// swapped or corrupted. read must return either an error or a job that can be converted to YAML.
// The mutations are determined by seed.
func Mutate(t *testing.T, seed uint64, files int, read Reader) {
	names := testFiles(t, 1)
	random := rand.New(rand.NewPCG(seed, 0))
	jobs := 0
	for range files {
		data := readFile(t, names[random.IntN(len(names))])
		text := mutated(random, string(data))
		f, err := read("job.cfg", []byte(text))
		if err != nil {
			continue
		}
		if _, err := f.Job(); err != nil {
			continue
		}
		jobs++
		if check(t, f); t.Failed() {
			t.Fatalf("seed %d, file:\n%q", seed, text)
		}
	}
	if jobs == 0 {
		t.Errorf("seed %d: none of the mutated files produced a job", seed)
	}
}

func mutated(random *rand.Rand, text string) string {
	lines := strings.Split(text, "\n")
	for range 1 + random.IntN(3) {
		i, j := random.IntN(len(lines)), random.IntN(len(lines))
		switch random.IntN(5) {
		case 0:
			lines = slices.Delete(lines, i, i+1)
		case 1:
			lines = slices.Insert(lines, j, lines[i])
		case 2:
			lines[i], lines[j] = lines[j], lines[i]
		default:
			odd := []string{" ", "\"", "'", "=", "#", "%", "?", "&", "\\", "/", "\t", "\r", "：", "照", "\u3000", "\x80", "\x00", "0", ","}
			at := random.IntN(len(lines[i]) + 1)
			lines[i] = lines[i][:at] + odd[random.IntN(len(odd))] + lines[i][at:]
		}
		if len(lines) == 0 {
			break
		}
	}
	return strings.Join(lines, "\n")
}
