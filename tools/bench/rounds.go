//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/netlab"
	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// closeMargin is the relative distance from a target within which a result gets extra rounds.
const closeMargin = 0.1

// bench holds the state of one run of the benchmark.
type bench struct {
	options
	started    time.Time
	dir        string // holds all data, and is removed at the end
	fileSystem string // type of the file system of dir
	contenders []program
	workloads  []workload
	datasets   map[datasetID]*dataset
	results    *results.Results
	flush      func(dir string) error // flushes the file system before each run
	settleTime time.Duration
	stores     *everydayStores // nil unless the everyday workloads are running
}

// newBench selects the programs and workloads, and creates the directory for their data.
func newBench(ctx context.Context, o options) (*bench, error) {
	b := &bench{options: o, started: time.Now(), flush: syncFileSystem, settleTime: settleTime, datasets: map[datasetID]*dataset{}}
	parent, err := filepath.Abs(o.dir)
	if err != nil {
		return nil, err
	}
	b.fileSystem, err = fileSystemOf(ctx, parent)
	if err != nil {
		return nil, err
	}
	b.contenders, err = findPrograms(ctx, o)
	if err != nil {
		return nil, err
	}
	b.results = &results.Results{Machine: describeMachine() + ", " + b.fileSystem, Scale: o.scale, Versions: map[string]string{}}
	b.results.Flags = fmt.Sprintf("-rounds %d -extra %d -limit %gm", o.rounds, o.extra, o.limit.Minutes())
	b.results.Seed = cmp.Or(o.seed, 1+rand.Uint64N(1e6))
	if o.omit != "" {
		b.results.Flags += " -omit " + o.omit
	}
	for _, p := range b.contenders {
		if p.version != "" {
			b.results.Versions[p.name] = p.version
		}
	}
	if err := b.selectWorkloads(ctx); err != nil {
		return nil, err
	}
	if o.resume {
		if err := b.restore(); err != nil {
			return nil, err
		}
	}
	b.dir, err = os.MkdirTemp(parent, "brigade-bench-")
	return b, err
}

// selectWorkloads selects the workloads that match -only and can run on this machine.
func (b *bench) selectWorkloads(ctx context.Context) error {
	only, err := regexp.Compile(b.only)
	if err != nil {
		return fmt.Errorf("invalid -only: %w", err)
	}
	server := program{path: "minio", versionArg: "--version"}
	minioErr, labErr := server.locate(ctx), netlab.Available()
	if minioErr == nil {
		b.results.Versions[results.MinIO] = server.version
	}
	var needFUSE []string
	for _, w := range workloads(b.scale) {
		switch {
		case !only.MatchString(w.ID):
		case b.group != "" && b.group != w.group():
		case b.only == "" && !w.published():
		case w.usesMinIO() && minioErr != nil:
			fmt.Printf("skipping %s: %v\n", w.ID, minioErr)
		case w.from == slowDisk && slowfs.Available() != nil:
			needFUSE = append(needFUSE, w.ID)
		case w.Nodes > 0 && labErr != nil:
			fmt.Printf("skipping %s: %v\n", w.ID, labErr)
		default:
			b.workloads = append(b.workloads, w)
			b.results.Workloads = append(b.results.Workloads, w.Workload)
		}
	}
	if len(needFUSE) > 0 {
		fmt.Printf("skipping %s, which need FUSE: %v\n", strings.Join(needFUSE, ", "), slowfs.Available())
	}
	if len(b.workloads) == 0 {
		return errors.New("no workload is selected; -list prints their IDs")
	}
	return nil
}

// restore takes over the measurements of an interrupted run.
func (b *bench) restore() error {
	old, err := results.Load(b.out)
	if err != nil {
		return err
	}
	if old.Machine != b.results.Machine || old.Scale != b.scale || !maps.Equal(old.Versions, b.results.Versions) {
		return fmt.Errorf("%s comes from another machine, scale or set of programs; run without -resume", b.out)
	}
	b.results.Seed = cmp.Or(old.Seed, b.results.Seed)
	for _, w := range b.workloads {
		i := slices.IndexFunc(old.Workloads, func(o *results.Workload) bool { return o.ID == w.ID })
		if i >= 0 {
			*w.Workload = *old.Workloads[i]
		}
	}
	return nil
}

// measure runs the everyday workloads, and then the others, which their servers would disturb.
func (b *bench) measure(ctx context.Context) error {
	byGroup := map[string][]workload{}
	for _, w := range b.workloads {
		byGroup[w.group()] = append(byGroup[w.group()], w)
	}
	if err := b.measureEveryday(ctx, byGroup[everydayGroup]); err != nil {
		return err
	}
	return b.measureRounds(ctx, byGroup[bulkGroup])
}

func (b *bench) measureEveryday(ctx context.Context, workloads []workload) (err error) {
	if len(workloads) == 0 {
		return nil
	}
	b.stores, err = b.prepareEveryday(ctx, workloads)
	if err == nil {
		err = b.measureRounds(ctx, workloads)
	}
	err = errors.Join(err, b.stores.close())
	b.stores = nil
	return err
}

// measureRounds runs the rounds. Each round covers all workloads, so the first one already yields a
// complete table. The results are saved after each workload.
func (b *bench) measureRounds(ctx context.Context, workloads []workload) error {
	for round := range b.rounds + b.extra {
		for _, w := range workloads {
			due := b.due(w, round)
			if len(due) == 0 {
				continue
			}
			if round > 0 && b.limit > 0 && time.Since(b.started)+estimate(w, due) > b.limit {
				b.results.Notes = append(b.results.Notes, text(
					fmt.Sprintf("A time limit ended this run during round %d.", round+1), fmt.Sprintf("本次运行因时间限制在第 %d 轮中途结束。", round+1)))
				return b.results.Save(b.out)
			}
			if err := b.measureWorkload(ctx, w, due, round); err != nil {
				return fmt.Errorf("%s: %w", w.ID, err)
			}
			if err := b.results.Save(b.out); err != nil {
				return err
			}
		}
	}
	return nil
}

// due returns the programs that have yet to run a workload in a round, which counts from 0. A
// different program goes first in each round.
func (b *bench) due(w workload, round int) (due []program) {
	for _, p := range b.contenders {
		var sofar results.Program
		if found := w.Program(p.name); found != nil {
			sofar = *found
		}
		if p.supports(w) && sofar.Failure == "" && len(sofar.Runs) == round && b.runsIn(round, w, p.name) {
			due = append(due, p)
		}
	}
	first := round % max(1, len(due))
	return slices.Concat(due[first:], due[:first])
}

// runsIn reports whether a program runs a workload in a round, which counts from 0.
func (b *bench) runsIn(round int, w workload, name string) bool {
	if round < b.rounds {
		return true
	}
	// Only the regular rounds decide which targets are close. Narrow passes and misses get the same
	// number of extra rounds, so the benchmark cannot stop at a favorable result.
	return slices.ContainsFunc(w.Targets, func(t results.Target) bool {
		isClose := math.Abs(w.CompareFirst(b.rounds, t.Program).Speed/t.Speed-1) < closeMargin
		isCompared := name == results.Brigade || name == t.Program || t.Program == results.Fastest
		return isClose && isCompared
	})
}

// estimate returns a generous estimate of the time that it takes to repeat and check some runs.
func estimate(w workload, due []program) (total time.Duration) {
	for _, p := range due {
		total += time.Duration((1.3*w.Program(p.name).Seconds() + 2) * float64(time.Second))
	}
	return total
}

// measureWorkload runs each program once. A failure of Brigade ends the benchmark, and a failure of
// another program is recorded as its result.
func (b *bench) measureWorkload(ctx context.Context, w workload, due []program, round int) (err error) {
	data, err := b.dataset(ctx, w)
	if err != nil {
		return err
	}
	w.Objects, w.Bytes = data.totals()
	source, err := openSource(ctx, w, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.close()) }()
	for _, p := range due {
		dir := filepath.Join(b.dir, fmt.Sprintf("%s-%s-%d", w.ID, p.name, round+1))
		t := &trial{workload: w, program: p, data: data, source: source, dir: dir, stores: b.stores, flush: b.flush}
		measured, err := t.run(ctx)
		if err != nil && (p.name == results.Brigade || ctx.Err() != nil) {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if w.Program(p.name) == nil {
			w.Programs = append(w.Programs, &results.Program{Name: p.name})
		}
		record := w.Program(p.name)
		record.Command = t.commandLine
		fmt.Printf("%6s  round %d  %-18s %-14s", time.Since(b.started).Round(time.Second), round+1, w.ID, p.name)
		if err != nil {
			record.Runs, record.Failure = nil, t.relative(err.Error())
			fmt.Printf("FAILED: %v\n", err)
			continue
		}
		record.Runs = append(record.Runs, measured)
		fmt.Printf("%7.3f s, %6.2f s of CPU, %4d MiB\n", measured.Seconds, measured.CPUSeconds, measured.MaxRSS>>20)
	}
	return nil
}
