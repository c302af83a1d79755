// Package results holds the measurements of tools/bench, and generates the tables and charts in the
// documentation from them.
package results

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/test/sink"
)

// The names of the programs, as used in the results and on the command line.
const (
	Brigade      = "brigade"
	Previous     = "previous" // the previous release of Brigade
	Rclone       = "rclone"
	JuiceFS      = "juicefs"
	JuiceFSCheck = "juicefs-check" // juicefs sync --check-new
	S5cmd        = "s5cmd"
	MC           = "mc"
	Aria2        = "aria2c"
	Rsync        = "rsync"
	Cp           = "cp"
	Local        = "local"      // Brigade's local command, beside a job on a node
	EqualBuckets = "comparison" // Brigade's comparison of two equal buckets without saved state
	Floor        = "floor"      // cp or a bare HTTP client
)

// Fastest stands for the fastest program other than a build of Brigade, in a Target or a comparison.
const Fastest = "fastest"

// MinIO is the key of the MinIO server in Results.Versions.
const MinIO = "MinIO"

// MaxMemory is the target for Brigade's peak memory with default settings, in bytes.
const MaxMemory = 256 << 20

// Text is a phrase in both languages of the manual.
type Text struct {
	English string `json:"en"`
	Chinese string `json:"zh"`
}

// Results holds all measurements of one run of the benchmark.
type Results struct {
	Machine   string            `json:"machine"`
	Versions  map[string]string `json:"versions"`       // by program name
	Scale     int               `json:"scale"`          // divisor of the workloads' sizes; 1 is full size
	Flags     string            `json:"flags"`          // the flags that determined the number of rounds
	Seed      uint64            `json:"seed,omitempty"` // of the everyday workloads' files
	Notes     []Text            `json:"notes,omitempty"`
	Workloads []*Workload       `json:"workloads"`
}

// Workload holds the results of all programs on one workload.
type Workload struct {
	ID       string     `json:"id"`
	Route    Text       `json:"route"`
	Data     Text       `json:"data"`
	Objects  int        `json:"objects"`
	Bytes    int64      `json:"bytes"`
	Nodes    int        `json:"nodes,omitempty"`     // size of the cluster; 0 means a single process
	Link     int64      `json:"link,omitempty"`      // speed of each node's link, in bits per second
	SlowLink int64      `json:"slow_link,omitempty"` // speed of the last node's link, if it differs
	Late     int        `json:"late,omitempty"`      // number of nodes that start only after JoinTime
	Workers  int        `json:"workers,omitempty"`   // number of the nodes that are temporary workers
	Headline bool       `json:"headline,omitempty"`  // the README shows this workload
	Sizing   bool       `json:"sizing,omitempty"`    // only Brigade runs this workload, to measure its CPU time
	Everyday bool       `json:"everyday,omitempty"`  // the workload is published in EverydayPath
	NAS      bool       `json:"nas,omitempty"`       // the files are on a simulated NAS, which counts the calls
	MaxCalls float64    `json:"max_calls,omitempty"` // the target for Brigade's calls per file; 0 means none
	Targets  []Target   `json:"targets,omitempty"`
	Programs []*Program `json:"programs"`
}

// floor returns the seconds that a cluster's links need for the content alone.
func (w *Workload) floor() float64 {
	return float64(w.Bytes*8) / (w.capacity() - float64(w.Link)*float64(w.Late)/3)
}

func (w *Workload) capacity() float64 {
	return float64(w.Link*int64(w.Nodes-1) + cmp.Or(w.SlowLink, w.Link))
}

// JoinTime returns the seconds after which the late nodes start, which is a third of the floor.
func (w *Workload) JoinTime() float64 { return w.floor() / 3 }

// utilization returns the share of the links that a job of the given duration has used.
func (w *Workload) utilization(seconds float64) float64 {
	return float64(w.Bytes*8) / (w.capacity()*seconds - float64(w.Link)*float64(w.Late)*w.JoinTime())
}

// Target is a speed that Brigade should reach, relative to another program.
type Target struct {
	Program string  `json:"program"`
	Speed   float64 `json:"speed"`
	LessCPU bool    `json:"less_cpu,omitempty"` // Brigade should also use less CPU time
}

// Program holds the results of one program on one workload.
type Program struct {
	Name    string `json:"name"`
	Command string `json:"command"`
	Runs    []Run  `json:"runs"`              // by round
	Failure string `json:"failure,omitempty"` // why a run failed; Runs is then empty
}

// timedOut reports whether a run was stopped at the benchmark's time limit.
func (p *Program) timedOut() bool {
	return strings.HasPrefix(p.Failure, context.DeadlineExceeded.Error())
}

// Run holds the measurements of a single run.
type Run struct {
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpu_seconds"` // user and system
	MaxRSS     int64   `json:"max_rss_bytes"`
	Calls      int     `json:"calls,omitempty"` // to the simulated NAS
	// Source and Destination hold the counters of synthetic servers, and are nil for other stores.
	Source      *sink.Stats `json:"source,omitempty"`
	Destination *sink.Stats `json:"destination,omitempty"`
}

// Load reads results that Save wrote.
func Load(path string) (*Results, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read results: %w", err)
	}
	r := new(Results)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("decode %s: %w", path, err)
	}
	return r, nil
}

// Save writes the results to path as JSON.
func (r *Results) Save(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode results: %w", err)
	}
	if err := os.WriteFile(path, append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("save results: %w", err)
	}
	return nil
}

// Program returns the results of the named program, or nil if it did not run.
func (w *Workload) Program(name string) *Program {
	i := slices.IndexFunc(w.Programs, func(p *Program) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	return w.Programs[i]
}

// measured reports whether the program has at least one run. p may be nil.
func (p *Program) measured() bool { return p != nil && len(p.Runs) > 0 }

// Seconds returns the median elapsed time.
func (p *Program) Seconds() float64 {
	return median(len(p.Runs), func(i int) float64 { return p.Runs[i].Seconds })
}

func (p *Program) cpuSeconds() float64 {
	return median(len(p.Runs), func(i int) float64 { return p.Runs[i].CPUSeconds })
}

// callsPerFile returns the median number of calls that a program made to the NAS for each file.
func (w *Workload) callsPerFile(p *Program) float64 {
	return median(len(p.Runs), func(i int) float64 { return float64(p.Runs[i].Calls) }) / float64(w.Objects)
}

func (p *Program) maxRSS() (peak int64) {
	for _, r := range p.Runs {
		peak = max(peak, r.MaxRSS)
	}
	return peak
}

// Comparison relates Brigade to another program. It divides the medians of the rounds in which both ran.
type Comparison struct {
	Program string  // the other program; never Fastest
	Rounds  int     // 0 means that there is nothing to compare
	Speed   float64 // the other program's elapsed time divided by Brigade's
	CPU     float64 // Brigade's CPU time divided by the other program's
}

// Compare compares Brigade with the named program.
func (w *Workload) Compare(name string) Comparison { return w.CompareFirst(math.MaxInt, name) }

// CompareFirst is like Compare, but considers at most the given number of rounds.
func (w *Workload) CompareFirst(rounds int, name string) Comparison {
	if name == Fastest {
		return w.compareFastest(rounds)
	}
	ours, theirs := w.Program(Brigade), w.Program(name)
	if !ours.measured() || !theirs.measured() {
		return Comparison{}
	}
	n := min(rounds, len(ours.Runs), len(theirs.Runs))
	ours, theirs = &Program{Runs: ours.Runs[:n]}, &Program{Runs: theirs.Runs[:n]}
	return Comparison{
		Program: name, Rounds: n, Speed: theirs.Seconds() / ours.Seconds(), CPU: ours.cpuSeconds() / theirs.cpuSeconds(),
	}
}

func (w *Workload) compareFastest(rounds int) (fastest Comparison) {
	for _, p := range w.Programs {
		if p.Name == Brigade || p.Name == Previous || !p.measured() {
			continue
		}
		c := w.CompareFirst(rounds, p.Name)
		if fastest.Rounds == 0 || c.Speed < fastest.Speed {
			fastest = c
		}
	}
	return fastest
}

// Meets reports whether the comparison meets a target.
func (c Comparison) Meets(t Target) bool {
	return c.Rounds > 0 && c.Speed >= t.Speed && (!t.LessCPU || c.CPU < 1)
}

// median returns the median of n values, or 0 if there are none.
func median(n int, value func(i int) float64) float64 {
	if n == 0 {
		return 0
	}
	values := make([]float64, n)
	for i := range values {
		values[i] = value(i)
	}
	slices.Sort(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}
