package results

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// order lists the programs in the order of the tables' columns.
var order = []string{Brigade, Previous, Rclone, JuiceFS, JuiceFSCheck, S5cmd, MC, Aria2, Rsync, Cp, Local, EqualBuckets, Floor}

// absent fills a cell that has no measurement.
const absent = "–"

// view formats results in one language.
type view struct {
	*Results
	chinese bool
}

func (v view) pick(english, chinese string) string {
	if v.chinese {
		return chinese
	}
	return english
}

func (v view) text(t Text) string { return v.pick(t.English, t.Chinese) }

func (v view) title(w *Workload) string {
	return v.text(w.Route) + v.pick(", ", "，") + v.text(w.Data)
}

// label returns the name under which a program is shown.
func (v view) label(name string) string {
	switch name {
	case Brigade:
		return "Brigade"
	case Previous:
		return v.pick("Previous release", "上一版本")
	case JuiceFSCheck:
		return v.pick("juicefs, checked", "juicefs（校验）")
	case EqualBuckets:
		return v.pick("One comparison", "一次比较")
	case Local:
		return v.pick("Local command", "本机任务")
	case Fastest:
		return v.pick("The fastest", "最快者")
	case Floor:
		return v.pick("Floor", "下限")
	}
	return name
}

// singles returns the workloads that compare single processes.
func (r *Results) singles() []*Workload {
	return slices.DeleteFunc(slices.Clone(r.Workloads), func(w *Workload) bool { return w.Nodes > 0 || w.Sizing })
}

// present returns the programs among names that ran on at least one workload.
func (r *Results) present(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(r.Workloads, func(w *Workload) bool { return w.Program(name) != nil })
	})
}

// table formats a Markdown table whose first row is the header. A table without data is omitted.
func table(rows [][]string) string {
	if len(rows) < 2 {
		return ""
	}
	var b strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return b.String()
}

// grid formats a table with a row for each workload and a column for each program.
func (v view) grid(workloads []*Workload, names []string, cell func(*Workload, *Program) string) string {
	rows := [][]string{{v.pick("Workload", "负载")}}
	for _, name := range names {
		rows[0] = append(rows[0], v.label(name))
	}
	for _, w := range workloads {
		row := []string{v.title(w)}
		for _, name := range names {
			switch p := w.Program(name); {
			case p == nil:
				row = append(row, absent)
			case p.timedOut():
				row = append(row, v.pick("over 3 min", "超过 3 分钟"))
			case !p.measured():
				row = append(row, v.pick("failed", "失败"))
			default:
				row = append(row, cell(w, p))
			}
		}
		rows = append(rows, row)
	}
	return table(rows)
}

// shownSeconds returns a program's time as the tables round it, and its number of decimals.
func (p *Program) shownSeconds() (seconds float64, decimals int) {
	decimals = 1
	if p.Seconds() < 1 {
		decimals = 2
	}
	scale := math.Pow10(decimals)
	return math.Round(p.Seconds()*scale) / scale, decimals
}

// elapsed formats a program's time, followed by Brigade's speed relative to it. That ratio comes from the
// rounded times, so that a reader can check it.
func elapsed(w *Workload, p *Program) string {
	seconds, decimals := p.shownSeconds()
	if p.Name == Brigade || !w.Program(Brigade).measured() {
		return fmt.Sprintf("%.*f s", decimals, seconds)
	}
	ours, _ := w.Program(Brigade).shownSeconds()
	return fmt.Sprintf("%.*f s (%.1f×)", decimals, seconds, seconds/ours)
}

func (v view) times() string { return v.grid(v.singles(), v.present(order...), elapsed) }

// summary formats the users' table, which has the other tools and Brigade's peak memory.
func (v view) summary() string {
	return v.grid(v.singles(), v.present(Brigade, Rclone, JuiceFS, S5cmd, MC, Aria2), func(w *Workload, p *Program) string {
		if p.Name == Brigade {
			return fmt.Sprintf("%s%s%d MiB", elapsed(w, p), v.pick(", ", "，"), mebibytes(p.maxRSS()))
		}
		return elapsed(w, p)
	})
}

// sizing formats the CPU time of the sizing workloads, and the cores that it implies for fast links.
func (v view) sizing() string {
	rows := [][]string{strings.Split(v.pick(
		"Objects;CPU seconds per GB;CPU seconds per 1,000 objects;Cores for 10 Gbit/s (estimate);Cores for 100 Gbit/s (estimate)",
		"对象;每 GB 的 CPU 秒数;每 1,000 个对象的 CPU 秒数;10 Gbit/s 所需核数（估算）;100 Gbit/s 所需核数（估算）"), ";")}
	for _, w := range v.Workloads {
		p := w.Program(Brigade)
		if !w.Sizing || !p.measured() {
			continue
		}
		perGB, perThousand := p.cpuSeconds()/(float64(w.Bytes)/1e9), absent
		if w.Objects >= 1000 {
			perThousand = fmt.Sprintf("%.2f", p.cpuSeconds()/(float64(w.Objects)/1000))
		}
		cores := func(gigabits float64) string { return fmt.Sprint(math.Ceil(perGB * gigabits / 8)) }
		rows = append(rows, []string{v.text(w.Data), fmt.Sprintf("%.1f", perGB), perThousand, cores(10), cores(100)})
	}
	if len(rows) == 1 {
		return v.pick("This run did not measure the CPU time over TLS.\n", "本次运行没有测量 TLS 下的 CPU 时间。\n")
	}
	return table(rows)
}

// nas formats the time and the calls per file of the workloads on a NAS, in English.
func (v view) nas() string {
	shown := slices.DeleteFunc(v.singles(), func(w *Workload) bool { return !w.NAS })
	if len(shown) == 0 {
		return "This run did not measure a NAS.\n"
	}
	return v.grid(shown, v.present(Brigade, Previous, Rclone), func(w *Workload, p *Program) string {
		return fmt.Sprintf("%s, %.1f calls", elapsed(w, p), w.callsPerFile(p))
	})
}

// callsTarget returns the row of the targets' table for a workload's calls per file.
func (v view) callsTarget(w *Workload) []string {
	want := fmt.Sprintf(v.pick("≤ %g calls per file", "每个文件 ≤ %g 次调用"), w.MaxCalls)
	p := w.Program(Brigade)
	if !p.measured() {
		return []string{v.title(w), absent, want, absent, "0", v.pick("Not measured", "未测量")}
	}
	// Rounding up keeps a narrow miss from looking like the target.
	calls := math.Ceil(w.callsPerFile(p)*10) / 10
	return []string{v.title(w), absent, want, fmt.Sprintf("%.1f", calls), fmt.Sprint(len(p.Runs)), v.verdict(calls <= w.MaxCalls)}
}

// mebibytes converts bytes to MiB. It rounds up, so that a value over a limit is shown as such.
func mebibytes(n int64) int64 { return (n + 1<<20 - 1) >> 20 }

func (v view) resources() string {
	return v.grid(v.singles(), v.present(order...), func(_ *Workload, p *Program) string {
		if p.Name == Floor { // cp needs less memory than can be measured
			return fmt.Sprintf("%.1f", p.cpuSeconds())
		}
		return fmt.Sprintf("%.1f / %d", p.cpuSeconds(), mebibytes(p.maxRSS()))
	})
}

func (v view) verdict(met bool) string {
	if met {
		return v.pick("Met", "达到")
	}
	return v.pick("**Missed**", "**未达到**")
}

// peakMemory returns Brigade's highest memory use on any workload, in bytes.
func (r *Results) peakMemory() (peak int64) {
	for _, w := range r.Workloads {
		if p := w.Program(Brigade); p != nil {
			peak = max(peak, p.maxRSS())
		}
	}
	return peak
}

func (v view) targets() string {
	rows := [][]string{strings.Split(v.pick("Workload,Relative to,Target,Measured,Rounds,Result", "负载,比较对象,目标,实测,轮数,结果"), ",")}
	for _, w := range v.Workloads {
		for _, t := range w.Targets {
			c := w.Compare(t.Program)
			// Rounding down keeps a narrow miss from looking like the target.
			want, got, verdict := fmt.Sprintf("%g×", t.Speed), fmt.Sprintf("%.2f×", math.Floor(c.Speed*100)/100), v.verdict(c.Meets(t))
			if t.LessCPU {
				want += v.pick(", less CPU", "，CPU 时间更少")
				got += fmt.Sprintf(v.pick(", %.0f%% of the CPU", "，CPU 时间为 %.0f%%"), math.Floor(c.CPU*100))
			}
			if c.Rounds == 0 {
				got, verdict = absent, v.pick("Not measured", "未测量")
			}
			rows = append(rows, []string{v.title(w), v.label(t.Program), want, got, fmt.Sprint(c.Rounds), verdict})
		}
		if w.MaxCalls > 0 {
			rows = append(rows, v.callsTarget(w))
		}
	}
	peak := v.peakMemory()
	return table(append(rows, []string{
		v.pick("Peak memory on any workload", "所有负载中的内存峰值"), absent, fmt.Sprintf("< %d MiB", mebibytes(MaxMemory)),
		fmt.Sprintf("%d MiB", mebibytes(peak)), absent, v.verdict(peak < MaxMemory),
	}))
}

func (v view) cluster() string {
	rows := [][]string{strings.Split(v.pick(
		"Workload,Nodes,Link per node,Time,Floor,Link utilization,Peak memory of a node",
		"负载,节点数,每个节点的链路,耗时,下限,链路利用率,单个节点的内存峰值"), ",")}
	for _, w := range v.Workloads {
		p := w.Program(Brigade)
		if w.Nodes == 0 || !p.measured() {
			continue
		}
		nodes, links := fmt.Sprint(w.Nodes), fmt.Sprintf("%d Mbit/s", w.Link/1e6)
		if w.Late > 0 {
			nodes = fmt.Sprintf("%d + %d", w.Nodes-w.Late, w.Late)
		}
		if w.Workers > 0 {
			nodes = fmt.Sprintf(v.pick("%d + %d workers", "%d + %d 个临时工作节点"), w.Nodes-w.Workers, w.Workers)
		}
		if w.SlowLink > 0 {
			links += fmt.Sprintf(v.pick(", one at %d", "，其中一个为 %d"), w.SlowLink/1e6)
		}
		rows = append(rows, []string{
			v.title(w), nodes, links, fmt.Sprintf("%.1f s", p.Seconds()), fmt.Sprintf("%.1f s", w.floor()),
			fmt.Sprintf("%.0f%%", 100*w.utilization(p.Seconds())), fmt.Sprintf("%d MiB", mebibytes(p.maxRSS())),
		})
	}
	if len(rows) == 1 {
		return v.pick("This run did not measure clusters.\n", "本次运行没有测量集群。\n")
	}
	return table(rows)
}

// versions lists the machine and the versions of the named programs.
func (v view) versions(names ...string) string {
	var b strings.Builder
	colon := v.pick(": ", "：")
	fmt.Fprintf(&b, "- %s%s%s\n", v.pick("Machine", "机器"), colon, v.Machine)
	for _, name := range names {
		if version := v.Versions[name]; version != "" {
			fmt.Fprintf(&b, "- %s%s`%s`\n", v.label(name), colon, version)
		}
	}
	return b.String()
}

// setup describes a run for developers, in English.
func (v view) setup() string {
	flags := v.Flags
	if v.Seed != 0 {
		flags += fmt.Sprint(" -seed ", v.Seed)
	}
	shown := append(v.present(Brigade, Previous, Rclone, JuiceFS, S5cmd, MC, Aria2, Rsync, Cp), MinIO)
	return v.versions(shown...) + "- Flags: `" + flags + "`\n" + v.notes()
}

// conditions describes a run for users, including how many runs are behind each figure.
func (v view) conditions() string {
	fewest, most := math.MaxInt, 0
	for _, w := range v.Workloads {
		for _, p := range w.Programs {
			if p.measured() {
				fewest, most = min(fewest, len(p.Runs)), max(most, len(p.Runs))
			}
		}
	}
	runs := fmt.Sprint(most)
	if fewest < most {
		runs = fmt.Sprintf(v.pick("%d to %d", "%d 至 %d"), fewest, most)
	}
	return v.versions(v.present(Rclone, JuiceFS, S5cmd, MC, Aria2)...) + v.pick("- Runs per figure: ", "- 每个数字的运行次数：") + runs + "\n" + v.notes()
}

func (v view) notes() (paragraphs string) {
	for _, note := range v.Notes {
		paragraphs += "\n" + v.text(note) + "\n"
	}
	return paragraphs
}

// headline formats the README's table.
func (v view) headline() string {
	shown := slices.DeleteFunc(v.singles(), func(w *Workload) bool { return !w.Headline })
	return v.grid(shown, v.present(Brigade, Rclone, JuiceFS, MC), elapsed)
}

// String formats all results as Markdown, in English.
func (r *Results) String() string {
	bulk, everyday := r.split()
	var sections []string
	if len(bulk.Workloads) > 0 {
		v := view{Results: bulk}
		sections = append(sections,
			v.setup(), "Elapsed time (Brigade's relative speed)\n", v.times(), "CPU seconds / peak memory in MiB\n", v.resources(),
			v.sizing(), v.cluster(), v.nas(), v.targets())
	}
	if len(everyday.Workloads) > 0 {
		sections = append(sections, view{Results: everyday}.everydayDetails())
	}
	return strings.Join(sections, "\n")
}
