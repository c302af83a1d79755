package conf

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

func TestFieldsSurviveYAMLAndJSON(t *testing.T) {
	pieces := []string{
		"a", "0", "0x1", "1e3", "null", "true", "~", " ", "\n", "\r", "\t", "\x00", "\x7f", `"`, "'", `\`, "#", ": ", ":", "- ", "-", "[]",
		"{", ",", "*", "&", "%", "?", "<b>", "\u202e", "\u2028", "\u0085", "\ufeff", "中", "，", "😀", "\U0010ffff", "/", ".", "=", "|",
	}
	for seed := range uint64(100) {
		r, want := rand.New(rand.NewPCG(seed, 0)), Fields{}
		line := func() string {
			text := ""
			for range r.IntN(5) {
				text += pieces[r.IntN(len(pieces))]
			}
			return display.EncodeField(text)
		}
		for _, key := range FieldKeys() {
			if seed > 0 && r.IntN(4) > 0 { // The first job has every key.
				continue
			}
			want[key] = line()
			if IsList(key) {
				want[key] = []string{display.EmptyListField, line(), line() + "\n" + line()}[r.IntN(3)]
			}
		}
		asJSON, _ := json.Marshal(want.Document())
		for _, file := range []string{want.YAML(), string(asJSON)} {
			if got, err := ParseFields("job", []byte(file)); err != nil || !maps.Equal(got, want) {
				t.Fatalf("seed %d: ParseFields(%s) = %q, %v; want %q", seed, file, got, err, want)
			}
		}
	}
}

func TestFieldsKeepTheMeaningOfAFile(t *testing.T) {
	files := []string{
		"watch: {}", "watch: false", "watch: {interval: 1m}", "watch: true\nwatch.source: poll", "buckets: {settings: []}",
		`filter: {include: "*.a,*.b", exclude: ["{a,b}/", "c,d"], rules: "exclude a,include b"}`, "filter:\n  exclude: |\n    a\n    b/\n",
		"placement.labels.a: b\nplacement.labels.c: d", `placement: {nodes: "a,b"}`, "id: 007\ntask:", `notify: {mail: ""}`,
	}
	for seed := range uint64(30) {
		r, lines := rand.New(rand.NewPCG(seed, 0)), []string{}
		for _, h := range KeyHelps() {
			if seed == 0 || r.IntN(4) == 0 {
				lines = append(lines, h.Key+": "+h.Example)
			}
		}
		files = append(files, strings.Join(lines, "\n"))
	}
	meaning := func(file string) *Job {
		j, err := Parse("job", []byte(file))
		if err != nil {
			t.Fatalf("Parse(%s) = %v, want nil", file, err)
		}
		j.Buckets = j.BucketsWithDefaults()
		j.written, j.start, j.parseWarnings = nil, position{}, nil
		return j
	}
	for _, file := range files {
		f, err := ParseFields("job", []byte(file))
		if err != nil {
			t.Fatalf("ParseFields(%s) = %v, want nil", file, err)
		}
		asJSON, _ := json.Marshal(f.Document())
		for _, converted := range []string{f.YAML(), string(asJSON)} {
			if !reflect.DeepEqual(meaning(converted), meaning(file)) {
				t.Fatalf("the file\n%s\nbecame a different job:\n%s", file, converted)
			}
		}
	}
}

func TestParseFieldsRejectsWhatAFormCannotHold(t *testing.T) {
	for _, file := range []string{"nope: 1", "id: [a]", "id:", "task: 1", "filter: {include: [[a]]}", "task: {bytes: 1}\ntask.bytes: 2", "["} {
		if f, err := ParseFields("job", []byte(file)); err == nil {
			t.Errorf("ParseFields(%q) = %q, want an error", file, f)
		}
	}
}
