package page

import (
	"maps"
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/notify"
)

// luminance returns the relative luminance of a color in six hexadecimal digits, as WCAG defines it.
func luminance(color string) (sum float64) {
	for i, weight := range []float64{0.2126, 0.7152, 0.0722} {
		n, _ := strconv.ParseUint(color[2*i:2*i+2], 16, 8)
		sum += weight * math.Pow((float64(n)/255+0.055)/1.055, 2.4)
	}
	return sum
}

// A color-blind user can rely on lightness and shape, but not on hue.
func TestProcessedRangesDifferFromEveryNodeWithoutHue(t *testing.T) {
	const minContrast = 1.8
	css, err := site.ReadFile("site/style.css")
	if err != nil {
		t.Fatal(err)
	}
	processed := regexp.MustCompile(`\.map-settled \{ fill: var\((--\w+)\)`).FindSubmatch(css)
	light, dark, _ := strings.Cut(string(css), "prefers-color-scheme: dark")
	for name, theme := range map[string]string{"light": light, "dark": dark} {
		own := regexp.MustCompile(string(processed[1]) + `: #(\w{6})`).FindStringSubmatch(theme)
		nodes := regexp.MustCompile(`--n\d: #(\w{6})`).FindAllStringSubmatch(theme, -1)
		if own == nil || len(nodes) != 6 {
			t.Fatalf("the %s theme has the colors %q and %q, want one for processed ranges and six for nodes", name, own, nodes)
		}
		for _, node := range nodes {
			a, b := luminance(own[1])+0.05, luminance(node[1])+0.05
			if contrast := max(a, b) / min(a, b); contrast < minContrast {
				t.Errorf("in the %s theme, %s and %s have the contrast %.2f, want at least %v", name, own[0], node[0], contrast, minContrast)
			}
		}
	}
	space := &client.KeySpace{Ranges: []client.KeyRange{{State: client.RangeSettled}, {State: client.RangeWorking, Node: "n", Objects: 5}}}
	m := drawKeys(space, &client.Job{Objects: client.Objects{Listed: 10, Found: 5}}, func(id string) string { return id })
	for _, part := range m.Parts {
		if isRound := strings.Contains(part.Path, "a"); isRound != (part.Node != "") {
			t.Errorf("the cells of the state %s are round = %t, want only those of a node to be", part.State, isRound)
		}
	}
}

func TestCountsHaveTheWordsOfTheTerminalAndEmail(t *testing.T) {
	counts := fsm.Counts{Copied: 1, Skipped: 2, Filtered: 3, Vanished: 4, Changed: 5, Failed: 6}
	words := maps.Collect(catalog.Page.All())
	for _, jobType := range []string{fsm.TypeCopy, fsm.TypeVerify, fsm.TypeList} {
		j := &client.Job{Type: jobType, Objects: client.Objects{Copied: 1, Skipped: 2, Filtered: 3, Vanished: 4, Changed: 5, Failed: 6}}
		terminal := render.OutcomeCounts(j)
		for _, lang := range languages() {
			r, err := notify.NewRenderer(notify.Cluster{}, lang)
			if err != nil {
				t.Fatal(err)
			}
			m, err := r.Render([]notify.Notice{{Kind: notify.JobDone, Job: &notify.Job{ID: "j", Type: jobType, Counts: counts}}})
			if err != nil {
				t.Fatal(err)
			}
			for i, part := range outcomes(j) {
				if part.Word != terminal[i].What || words[part.Word] == "" {
					t.Errorf("a %s job's page says %q, want the terminal's word %q and a translation", jobType, part.Word, terminal[i].What)
				}
				row := regexp.MustCompile(`\n +` + translate(lang, part.Word) + `\D+` + formatCount(part.Count) + `\n`)
				if !row.MatchString(m.Text) {
					t.Errorf("the email about a %s job does not match %q:\n%s", jobType, row, m.Text)
				}
			}
		}
	}
}
