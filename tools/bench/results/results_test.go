//go:build integration

package results

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const root = "../../.."

func TestDocumentationMatchesResults(t *testing.T) {
	r, err := Load(filepath.Join(root, Path))
	if err != nil {
		t.Fatal(err)
	}
	files, err := r.render(root)
	if err != nil || len(files) != 7 {
		t.Fatalf("render returned %d files and error %v, want the benchmark's README, and a README, a page and a chart in each language", len(files), err)
	}
	checkPublished(t, files, Path)
}

func TestDocumentationMatchesEverydayResults(t *testing.T) {
	r, err := Load(filepath.Join(root, EverydayPath))
	if err != nil {
		t.Fatal(err)
	}
	files, err := r.renderEveryday(root)
	if err != nil {
		t.Fatal(err)
	}
	checkPublished(t, files, EverydayPath)
}

// checkPublished checks that the repository has the files that were rendered from the results at source.
func checkPublished(t *testing.T, files map[string]string, source string) {
	t.Helper()
	for path, want := range files {
		got, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, string(got)); diff != "" {
			t.Errorf("%s does not match the results; run go run ./tools/bench -publish %s (-want +got):\n%s", path, source, diff)
		}
	}
}

func example() *Results {
	ours := &Program{Name: Brigade, Runs: []Run{{Seconds: 2, CPUSeconds: 1, MaxRSS: 3 << 20}, {Seconds: 4, CPUSeconds: 2, MaxRSS: 5 << 20}}}
	return &Results{Scale: 1, Workloads: []*Workload{
		{
			Route: Text{"Up", "上"}, Data: Text{"a < b", "甲"}, Headline: true,
			Targets: []Target{{Rclone, 3.5, true}, {JuiceFS, 1, false}, {Previous, 1, false}, {Floor, 0.1, true}},
			Programs: []*Program{
				ours,
				{Name: Rclone, Runs: []Run{{Seconds: 6, CPUSeconds: 4, MaxRSS: 7 << 20}, {Seconds: 16, CPUSeconds: 4}}},
				{Name: JuiceFS, Runs: []Run{{Seconds: 1.999, CPUSeconds: 1}}},
				{Name: S5cmd, Failure: "copied nothing"},
				{Name: Floor, Runs: []Run{{Seconds: 1, CPUSeconds: 0.5}}},
			},
		},
		{Route: Text{"Down", "下"}, Data: Text{"c", "乙"}, Programs: []*Program{ours}},
		{
			Route: Text{"Across", "横"}, Data: Text{"d", "丙"}, Nodes: 5, Link: 8e6, Bytes: 10e6,
			Programs: []*Program{{Name: Brigade, Runs: []Run{{Seconds: 2.5, MaxRSS: MaxMemory + 1}}}},
		},
		{
			Route: Text{"Uneven", "斜"}, Data: Text{"e", "丁"}, Nodes: 5, Link: 16e6, SlowLink: 8e6, Late: 3, Bytes: 21e6,
			Programs: []*Program{{Name: Brigade, Runs: []Run{{Seconds: 4}}}},
		},
		{Data: Text{"many", "多"}, Sizing: true, Objects: 5000, Bytes: 5e8, Programs: []*Program{ours}},
		{Data: Text{"few", "少"}, Sizing: true, Objects: 2, Bytes: 1e9, Programs: []*Program{ours}},
	}}
}

func TestTables(t *testing.T) {
	english, chinese := view{example(), false}, view{example(), true}
	for _, c := range []struct{ got, want string }{
		{english.times(), "| Up, a < b | 3.0 s | 11.0 s (3.7×) | 2.0 s (0.7×) | failed | 1.0 s (0.3×) |\n| Down, c | 3.0 s | – | – | – | – |\n"},
		{chinese.times(), "| 上，甲 | 3.0 s | 11.0 s (3.7×) | 2.0 s (0.7×) | 失败 |"},
		{english.resources(), "| Up, a < b | 1.5 / 5 | 4.0 / 7 |"},
		{english.targets(), "| rclone | 3.5×, less CPU | 3.66×, 37% of the CPU | 2 | Met |"},
		{english.targets(), "| juicefs | 1× | 0.99× | 1 | **Missed** |"},
		{english.targets(), "| Previous release | 1× | – | 0 | Not measured |"},
		{english.targets(), "| Floor | 0.1×, less CPU | 0.50×, 200% of the CPU | 1 | **Missed** |"},
		{english.targets(), "| < 256 MiB | 257 MiB | – | **Missed** |"},
		{english.cluster(), "| Across, d | 5 | 8 Mbit/s | 2.5 s | 2.0 s | 80% | 257 MiB |"},
		{english.cluster(), "| Uneven, e | 2 + 3 | 16 Mbit/s, one at 8 | 4.0 s | 3.0 s | 70% |"},
		{english.summary(), "| Up, a < b | 3.0 s, 5 MiB | 11.0 s (3.7×) | 2.0 s (0.7×) | failed |\n"},
		{english.sizing(), "| many | 3.0 | 0.30 | 4 | 38 |\n| few | 1.5 | – | 2 | 19 |\n"},
		{english.conditions(), "- Runs per figure: 1 to 2\n"},
		{english.headline(), "| Up, a < b | 3.0 s | 11.0 s (3.7×) | 2.0 s (0.7×) |\n"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("the output lacks %q:\n%s", c.want, c.got)
		}
	}
}

func TestASlowProgramHasNotFailed(t *testing.T) {
	r := example()
	r.Workloads[0].Program(S5cmd).Failure = "context deadline exceeded\nexit status 1"
	if got := (view{Results: r}).times(); !strings.Contains(got, "| over 3 min |") {
		t.Errorf("times() = %s, want a cell that says over 3 min", got)
	}
}

func TestNASRowsShowCallsPerFile(t *testing.T) {
	row := func(name string, calls int) *Workload {
		return &Workload{Route: Text{English: name}, Data: Text{English: "f"}, Objects: 100, NAS: true, MaxCalls: 14, Programs: []*Program{
			{Name: Brigade, Runs: []Run{{Seconds: 2, Calls: calls}}}, {Name: Rclone, Runs: []Run{{Seconds: 7, Calls: 1500}}},
		}}
	}
	v := view{Results: &Results{Workloads: []*Workload{row("Few", 1400), row("Many", 1401)}}}
	for _, c := range []struct{ got, want string }{
		{v.nas(), "| Few, f | 2.0 s, 14.0 calls | 7.0 s (3.5×), 15.0 calls |"},
		{v.targets(), "| Few, f | – | ≤ 14 calls per file | 14.0 | 1 | Met |"},
		{v.targets(), "| Many, f | – | ≤ 14 calls per file | 14.1 | 1 | **Missed** |"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("the output lacks %q:\n%s", c.want, c.got)
		}
	}
}

func TestChartBarsAreProportional(t *testing.T) {
	var svg struct {
		Rects []struct {
			Class string `xml:"class,attr"`
			Width string `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(view{Results: example()}.chart()), &svg); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range svg.Rects {
		got = append(got, r.Class+" "+r.Width)
	}
	if diff := cmp.Diff([]string{"page 100%", "brigade 37", "peer 136", "peer 24", "floor 12", "brigade 136"}, got); diff != "" {
		t.Errorf("bars mismatch (-want +got):\n%s", diff)
	}
}

func TestScaledResultsAreNotPublished(t *testing.T) {
	r := &Results{Scale: 10}
	if err := r.Publish(t.TempDir()); err == nil {
		t.Error("Publish accepted results at scale 10, want an error")
	}
}

func TestFiguresOfTwoRoundsAreNotPublished(t *testing.T) {
	if err := example().Publish(t.TempDir()); err == nil || !strings.Contains(err.Error(), "needs 3 rounds") {
		t.Errorf("Publish() = %v for figures of two rounds, want an error that it needs 3", err)
	}
}
