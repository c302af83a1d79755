package results

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// EverydayPath is the location of the published results of the everyday workloads.
const EverydayPath = "tools/bench/EVERYDAY.json"

// split separates the everyday workloads from the others. Both parts keep the run's conditions.
func (r *Results) split() (bulk, everyday *Results) {
	bulk, everyday = new(*r), new(*r)
	bulk.Workloads = slices.DeleteFunc(slices.Clone(r.Workloads), func(w *Workload) bool { return w.Everyday })
	everyday.Workloads = slices.DeleteFunc(slices.Clone(r.Workloads), func(w *Workload) bool { return !w.Everyday })
	bulk.Seed = 0
	return bulk, everyday
}

// renderEveryday is like render, for the results of the everyday workloads.
func (r *Results) renderEveryday(root string) (map[string]string, error) {
	english, chinese := view{r, false}, view{r, true}
	return fillPages(root, map[string]map[string]string{
		"tools/bench/README.md":  {"everyday details": english.everydayDetails()},
		"docs/performance.md":    {"everyday work": english.everyday()},
		"docs/zh/performance.md": {"everyday work": chinese.everyday()},
	})
}

// milliseconds formats a time with at least two significant digits.
func milliseconds(seconds float64) string {
	if seconds < 0.1 {
		return fmt.Sprintf("%.1f ms", seconds*1000)
	}
	return fmt.Sprintf("%.0f ms", seconds*1000)
}

// everyday formats the users' table, which shows only the fastest peer on each workload.
func (v view) everyday() string {
	rows := [][]string{strings.Split(v.pick("Work,Brigade,Fastest alternative,Speed", "操作,Brigade,最快的替代方式,相对速度"), ",")}
	for _, w := range v.Workloads {
		ours := w.Program(Brigade)
		if !ours.measured() {
			continue
		}
		row := []string{v.title(w), milliseconds(ours.Seconds()), absent, absent}
		if c := w.Compare(Fastest); c.Rounds > 0 {
			row[2] = v.label(c.Program) + v.pick(", ", "，") + milliseconds(w.Program(c.Program).Seconds())
			row[3] = fmt.Sprintf("%.2f×", math.Floor(c.Speed*100)/100)
		}
		rows = append(rows, row)
	}
	return table(rows) + "\n" + v.versions()
}

// everydayDetails formats the conditions, the results of all programs and the targets, in English.
func (v view) everydayDetails() string {
	all := v.grid(v.Workloads, v.present(order...), func(_ *Workload, p *Program) string {
		return fmt.Sprintf("%s (%.2f)", milliseconds(p.Seconds()), p.cpuSeconds())
	})
	return strings.Join([]string{v.setup(), "Elapsed time (CPU seconds):\n", all, v.targets()}, "\n")
}
