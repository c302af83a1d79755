package conf

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// excludeIn returns a job whose filter.exclude was set to text in one of four ways.
func excludeIn(way, text string) (*Job, error) {
	j := New("test")
	switch way {
	case "flag":
		return j, j.setFlagList("exclude", "filter.exclude", []string{text})
	case "set":
		return j, j.Assign("filter.exclude=" + text)
	case "list":
		return excludeInFile([]string{text})
	}
	return excludeInFile(text)
}

func excludeInFile(value any) (*Job, error) {
	data, err := json.Marshal(map[string]any{"filter": map[string]any{"exclude": value}})
	if err != nil {
		return nil, err
	}
	return Parse("job.yaml", data)
}

func TestCommaReadings(t *testing.T) {
	for _, c := range []struct {
		text string
		want []string // nil means the text itself
		warn bool
	}{
		{text: "*,*"}, {text: "*, *"}, {text: "*,*.csv"}, {text: "**/*,*"}, {text: "data/*,*"}, {text: "*,*/**"},
		{text: "*，*"}, {text: "docs/甲、乙/*.pdf"}, {text: "—*"}, {text: "* "}, {text: " *"}, {text: "*\n*"},
		{text: `draft\ `}, {text: `Invoice\, *.pdf`}, {text: "#*#"}, {text: "!important*"}, {text: "-*"}, {text: `\- *`},
		{text: "Invoice, *.pdf", warn: true},
		{text: "docs/Invoice, *.pdf", warn: true},
		{text: "docs/Smith, John/**", warn: true},
		{text: "*Smith, J*", warn: true},
		{text: "Acme Inc., 2019*", warn: true},
		{text: "cache,tmp", warn: true},
		{text: "*[0-9],[0-9]*", warn: true},
		{text: "*[0-9],000.*", warn: true},
		{text: "*.{key, pem}", warn: true},
		{text: "Icon\r"}, {text: "**/Icon\r"}, {text: "Icon[\r]"},
		{text: "*.pem\r", want: []string{"*.pem"}},
		{text: "Icon\r\n*.pem", want: []string{"Icon\r", "*.pem"}},
		{text: "Icon\r\n*.pem\r\n", want: []string{"Icon", "*.pem"}},
		{text: "Icon\r\r\n*.pem\r\n", want: []string{"Icon\r", "*.pem"}},
		{text: "#*.tmp,*.log\n*.pem", want: []string{"#*.tmp,*.log", "*.pem"}, warn: true},
		{text: "*.sw[op],[Tt]humbs.db", want: []string{"*.sw[op]", "[Tt]humbs.db"}},
		{text: "a??,b*", want: []string{"a??", "b*", "a??,b*"}, warn: true},
		{text: "*.tmp,*.log", want: []string{"*.tmp", "*.log"}},
		{text: "*~, *.bak", want: []string{"*~", "*.bak"}},
		{text: "tmp*,cache*", want: []string{"tmp*", "cache*"}},
		{text: "**/node_modules,**/dist", want: []string{"**/node_modules", "**/dist"}},
		{text: "docs/a,b.csv", want: []string{"docs/a", "b.csv", "docs/a,b.csv"}, warn: true},
	} {
		want := c.want
		if want == nil {
			want = []string{c.text}
		}
		for _, way := range []string{"flag", "string"} {
			j, err := excludeIn(way, c.text)
			if err != nil {
				t.Errorf("%q as a %s: %v", c.text, way, err)
				continue
			}
			if got := j.Filter.Exclude; !slices.Equal(got, want) || (len(j.Warnings()) > 0) != c.warn {
				t.Errorf("%q as a %s = %q with warnings %v, want %q, warning: %t", c.text, way, got, j.Warnings(), want, c.warn)
			}
		}
		// A node receives the patterns as a list and must read them unchanged.
		if j, err := excludeInFile(want); err != nil || !slices.Equal(j.Filter.Exclude, want) {
			t.Errorf("Parse of the list %q = %+v, %v, want the same patterns", want, j, err)
		}
	}
}

func TestPatternFiles(t *testing.T) {
	want := []string{"*.pem", "secrets"}
	for text, problem := range map[string]string{
		"*.pem\nsecrets": "",
		"# private, [old] things\n*.pem\n\n  secrets  \n":    "",
		"\ufeff# private\r\n*.pem\r\n\r\n; old\r\nsecrets\r": "",
		"*.pem\rsecrets":          "",
		"# rules\n-\t*.pem\n+ **": "filter rule",
		"*.pem\n!public.pem":      "negated",
		"*.pem # keys\n*.log":     "a comment after the pattern",
		"# one\n# two\n":          "only comments",
	} {
		for _, way := range []string{"flag", "set", "string", "list"} {
			j, err := excludeIn(way, text)
			switch {
			case problem != "" && (err == nil || !strings.Contains(err.Error(), problem)):
				t.Errorf("%q as a %s: error %v, want %q", text, way, err, problem)
			case problem == "" && err != nil:
				t.Errorf("%q as a %s: %v", text, way, err)
			case problem == "" && (!slices.Equal(j.Filter.Exclude, want) || len(j.Warnings()) > 0):
				t.Errorf("%q as a %s = %q with warnings %v, want %q and none", text, way, j.Filter.Exclude, j.Warnings(), want)
			}
		}
	}
}

func TestCommentThatMayBeAName(t *testing.T) {
	j, err := excludeIn("flag", "#recycle\n####\n*.tmp")
	if got := j.Warnings(); err != nil || len(got) != 1 || !strings.Contains(got[0].Text, "#recycle") {
		t.Errorf("Warnings() = %v, error %v, want one about #recycle", got, err)
	}
	if err := j.Assign("filter.exclude=*.log"); err != nil || len(j.Warnings()) > 0 {
		t.Errorf("after replacing the patterns, Warnings() = %v, error %v, want none", j.Warnings(), err)
	}
}

func TestPatternThatLooksLikeARuleIsKeptWithAWarning(t *testing.T) {
	for text, warnings := range map[string]int{"- *": 1, "+ *.jpg": 1, `\- *`: 0, "-*": 0} {
		for _, way := range []string{"flag", "set", "string", "list"} {
			j, err := excludeIn(way, text)
			if err != nil {
				t.Errorf("%q as a %s: %v", text, way, err)
			} else if !slices.Equal(j.Filter.Exclude, []string{text}) || len(j.Warnings()) != warnings {
				t.Errorf("%q as a %s = %q with warnings %v, want it unchanged and %d", text, way, j.Filter.Exclude, j.Warnings(), warnings)
			}
		}
	}
}

// setFlagList sets the key at path to a list whose items are parsed like the value of a flag.
func (j *Job) setFlagList(flag, path string, texts []string) error {
	at := position{origin: "flag --" + flag}
	v := value{at: at, kind: list}
	for _, text := range texts {
		v.items = append(v.items, value{at: at, kind: scalar, text: text, flag: true})
	}
	return j.set(path, at, v)
}
