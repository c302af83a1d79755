package metrics

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const deployed = "../../../deploy"

// alerts are the names of the alerts.
func alerts(t *testing.T) (names []string) {
	t.Helper()
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, "prometheus/brigade.rules.yml"), -1) {
		names = append(names, m[1])
	}
	if len(names) < 10 {
		t.Fatalf("found %d alerts, want at least 10", len(names))
	}
	return names
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deployed, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// dashboard are the expressions of all panels. A panel has a title, a unit and something to show.
func dashboard(t *testing.T) (expressions []string) {
	t.Helper()
	var d struct {
		Panels []struct {
			ID          int
			Type, Title string
			FieldConfig struct{ Defaults struct{ Unit string } }
			Targets     []struct{ Expr string }
		}
		Templating struct{ List []struct{ Definition string } }
	}
	if err := json.Unmarshal([]byte(read(t, "grafana/brigade.json")), &d); err != nil {
		t.Fatal(err)
	}
	seen := map[int]bool{}
	for _, p := range d.Panels {
		if seen[p.ID] || p.Title == "" {
			t.Errorf("panel has ID %d and title %q, want a unique ID and a title", p.ID, p.Title)
		}
		seen[p.ID] = true
		if p.Type != "row" && (len(p.Targets) == 0 || p.FieldConfig.Defaults.Unit == "") {
			t.Errorf("panel %q has no expression, or no unit", p.Title)
		}
		for _, target := range p.Targets {
			expressions = append(expressions, target.Expr)
		}
	}
	for _, v := range d.Templating.List {
		if q := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(v.Definition); q != nil {
			expressions = append(expressions, "count by ("+q[2]+") ("+q[1]+")")
		}
	}
	return expressions
}

var (
	metricName = regexp.MustCompile(`\b(?:brigade|go|process)_\w+`)
	selector   = regexp.MustCompile(`\b(brigade_\w+)\s*\{([^}]*)\}`)
	matcher    = regexp.MustCompile(`(\w+)\s*(?:=~|!~|!=|=)`)
	grouping   = regexp.MustCompile(`\b(?:by|on)\s*\(([^)]*)\)`)
	quoted     = regexp.MustCompile(`"[^"]*"`)
)

// TestEveryAlertIsDocumented checks that the reference lists exactly the alerts in the rules.
func TestEveryAlertIsDocumented(t *testing.T) {
	for _, page := range []string{"reference/metrics.md", "zh/reference/metrics.md"} {
		text, err := os.ReadFile(filepath.Join("../../../docs", page))
		if err != nil {
			t.Fatal(err)
		}
		var told []string
		for _, m := range regexp.MustCompile("(?m)^\\| `(Brigade\\w+)` \\|").FindAllStringSubmatch(string(text), -1) {
			told = append(told, m[1])
		}
		if want := alerts(t); !slices.Equal(slices.Sorted(slices.Values(told)), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s tells of the alerts %v, want %v", page, told, want)
		}
	}
}

func TestDashboardShowsContinuousSync(t *testing.T) {
	used := metricName.FindAllString(strings.Join(dashboard(t), " "), -1)
	for _, f := range Families() {
		if strings.HasPrefix(f.Name, "brigade_watch_") && !slices.Contains(used, f.Name) {
			t.Errorf("no panel shows %s", f.Name)
		}
	}
}
