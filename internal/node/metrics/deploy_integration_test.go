//go:build integration

package metrics

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/bucketbrigade/brigade/test/needs"
)

// TestRules runs the tests of the alert rules, and wants one for each alert: that it fires, and what it says.
func TestRules(t *testing.T) {
	cmd := exec.Command(needs.Tool(t, "promtool", "prometheus"), "test", "rules", "brigade.rules.test.yml")
	cmd.Dir = filepath.Join(deployed, "prometheus")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool test rules failed: %v\n%s", err, out)
	}
	tests := read(t, "prometheus/brigade.rules.test.yml")
	for _, alert := range alerts(t) {
		if !regexp.MustCompile(`alertname: ` + alert + `\n\s+exp_alerts:\n\s+- exp_labels`).MatchString(tests) {
			t.Errorf("no test has %s fire", alert)
		}
	}
}

// TestExpressions: those of the rules and the dashboard parse, and name metrics and labels that there are.
func TestExpressions(t *testing.T) {
	b := newBench(t)
	b.exercise()
	collected, rules := b.gather(), read(t, "prometheus/brigade.rules.yml")
	checkNames(t, collected, "rules", regexp.MustCompile(`(?s)annotations:.*?(\n\n|$)`).ReplaceAllString(regexp.MustCompile(`(?m)^ *#.*$`).ReplaceAllString(rules, ""), ""))
	expressions := dashboard(t)
	if len(expressions) < 20 {
		t.Fatalf("%d expressions in the dashboard", len(expressions))
	}
	var generated strings.Builder
	generated.WriteString("groups:\n- name: dashboard\n  rules:\n")
	for i, e := range expressions {
		checkNames(t, collected, "dashboard", e)
		e = strings.ReplaceAll(e, "$__rate_interval", "5m")
		fmt.Fprintf(&generated, "  - {record: panel_%d, expr: %q}\n", i, e)
	}
	file := filepath.Join(t.TempDir(), "rules.yml")
	if err := os.WriteFile(file, []byte(generated.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(needs.Tool(t, "promtool", "prometheus"), "check", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool check rules failed: %v\n%s", err, out)
	}
}

// checkNames wants every metric of a text to be there, and its labels.
func checkNames(t *testing.T, collected map[string]*dto.MetricFamily, where, text string) {
	t.Helper()
	known, labels := map[string][]string{}, []string{"instance", "cluster", "le"}
	for _, f := range Families() {
		known[f.Name] = f.Labels
		labels = append(labels, f.Labels...)
		if f.Type == Histogram {
			delete(known, f.Name)
			for _, part := range []string{"_bucket", "_sum", "_count"} {
				known[f.Name+part] = f.Labels
			}
		}
	}
	for _, name := range metricName.FindAllString(quoted.ReplaceAllString(text, `""`), -1) {
		if _, ok := known[name]; !ok && (strings.HasPrefix(name, "brigade_") || collected[name] == nil) {
			t.Errorf("%s: there is no %s: %s", where, name, text)
		}
	}
	for _, s := range selector.FindAllStringSubmatch(text, -1) {
		for _, m := range matcher.FindAllStringSubmatch(quoted.ReplaceAllString(s[2], `""`), -1) {
			if !slices.Contains(append([]string{"instance", "cluster", "job"}, known[s[1]]...), m[1]) {
				t.Errorf("%s: %s has no label %s", where, s[1], m[1])
			}
		}
	}
	for _, g := range grouping.FindAllStringSubmatch(text, -1) {
		for label := range strings.SplitSeq(g[1], ",") {
			if label = strings.TrimSpace(label); label != "" && !slices.Contains(labels, label) {
				t.Errorf("%s: no metric has the label %s", where, label)
			}
		}
	}
}

// TestScrapeConfig has Prometheus read the example, with the files that it names in place.
func TestScrapeConfig(t *testing.T) {
	tool, dir := needs.Tool(t, "promtool", "prometheus"), t.TempDir()
	config := strings.ReplaceAll(read(t, "prometheus/prometheus.yml"), "/etc/prometheus", dir)
	for name, text := range map[string]string{
		"prometheus.yml": config, "brigade.rules.yml": read(t, "prometheus/brigade.rules.yml"), "brigade.token": "x", "brigade.ca.pem": "",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command(tool, "check", "config", "--syntax-only", filepath.Join(dir, "prometheus.yml")).CombinedOutput(); err != nil {
		t.Errorf("promtool check config failed: %v\n%s", err, out)
	}
}
