//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// The workloads in this file read from a NAS, which package slowfs simulates. Brigade and
// rclone run them all, and juicefs and mc run the first copy.

const (
	nasDelay    = 10 * time.Millisecond
	nasCache    = 3 * time.Second // the shortest time for which NFS caches attributes by default
	nasFileSize = 512             // in bytes
)

// nasRow describes a workload on a NAS.
type nasRow struct {
	id          string
	operation   operation
	dirs, files int     // files is the number in each directory
	plus        bool    // see slowfs.Options.Plus
	speed       float64 // the target, relative to rclone
	maxCalls    float64 // the target for the calls per file; 0 if there is none
}

var nasRows = []nasRow{
	{id: "nas-small", operation: nasRerunning, dirs: 700, files: 17, speed: 1.3},
	{id: "nas-medium", operation: nasRerunning, dirs: 40, files: 300, speed: 1.5},
	{id: "nas-large", operation: nasRerunning, dirs: 4, files: 3000, speed: 10},
	{id: "nas-plus", operation: nasRerunning, dirs: 4, files: 3000, plus: true, speed: 0.9},
	{id: "nas-copy", operation: nasCopying, dirs: 40, files: 100, speed: 3, maxCalls: 14},
	{id: "nas-final", operation: nasFinishing, dirs: 40, files: 100, speed: 0.5, maxCalls: 8},
}

func nasWorkloads(scale int) (all []workload) {
	routes := map[operation]results.Text{
		nasRerunning: text("Unchanged rerun from a simulated NAS to a disk", "从模拟 NAS 到磁盘的无变更重新运行"),
		nasCopying:   text("First copy within a simulated NAS", "模拟 NAS 内的首次复制"),
		nasFinishing: text("Finish an unchanged migration within a simulated NAS", "完成模拟 NAS 内没有变更的迁移"),
	}
	for _, row := range nasRows {
		count := row.dirs * row.files / scale
		row.files = min(row.files, count)
		total, each := humanize.Comma(int64(count)), humanize.Comma(int64(row.files))
		data := text(total+" files, "+each+" per directory", total+" 个文件，每个目录 "+each+" 个")
		if row.plus {
			data = text(data.English+", READDIRPLUS", data.Chinese+"，READDIRPLUS")
		}
		all = append(all, workload{
			Workload: &results.Workload{
				ID: row.id, Route: routes[row.operation], Data: data, NAS: true, MaxCalls: row.maxCalls,
				Headline: row.operation == nasCopying,
				Targets:  []results.Target{{Program: results.Rclone, Speed: row.speed}},
			},
			operation: row.operation, from: slowDisk, latency: nasDelay,
			shape: shape{count: count, size: nasFileSize, perDir: row.files, plus: row.plus},
		})
	}
	return all
}

// runOnNAS mounts a new tree, makes the runs that precede the measured one without a delay, and then
// measures the time and the calls of that run.
func (t *trial) runOnNAS(ctx context.Context) (run results.Run, err error) {
	server := filepath.Join(t.dir, "server")
	source, err := makeNASTree(filepath.Join(server, "source"), t.shape)
	if err != nil {
		return run, err
	}
	mount, err := slowfs.Mount(server, filepath.Join(t.dir, "nas"), slowfs.Options{Cache: nasCache, Plus: t.shape.plus})
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, mount.Unmount()) }()
	to, copies := filepath.Join(mount.Dir, "copy"), filepath.Join(server, "copy")
	if t.operation == nasRerunning {
		to = filepath.Join(t.dir, "copy")
		copies = to
	}
	earlier, measured := t.nasCommands(filepath.Join(mount.Dir, "source"), to)
	for _, args := range earlier {
		if err := t.runUntimed(ctx, args); err != nil {
			return run, err
		}
		time.Sleep(nasCache) // The next run finds no cached attributes, and no copy that is too new to trust.
	}
	if len(earlier) == 0 {
		time.Sleep(nasCache) // Brigade reads a file twice if it has only just been written.
	}
	mount.SetDelay(t.latency)
	mount.TakeStats()
	began := time.Now()
	if run, err = t.time(ctx, command{args: measured}); err != nil {
		return run, err
	}
	run.Calls = mount.TakeStats().Total()
	changed, err := lastChange(copies, t.shape.count)
	if err != nil {
		return run, fmt.Errorf("want a copy of the tree: %w", err)
	}
	if t.operation != nasCopying && changed > began.UnixNano() {
		return run, errors.New("the program changed a file, want no change")
	}
	return run, source.checkDir(copies)
}

// nasCommands returns the command lines that precede the measured one, and that one.
func (t *trial) nasCommands(from, to string) (earlier [][]string, measured []string) {
	line := func(verb string, flags ...string) []string {
		if t.program.name == results.Rclone {
			flags = append(flags, "--transfers", "64", "--checkers", "64")
		} else {
			flags = append(flags, "--state-dir", t.stateDir(), "--yes")
		}
		return append([]string{t.program.path, verb, from, to}, flags...)
	}
	switch {
	case t.program.name == results.JuiceFS:
		return nil, slices.Concat([]string{t.program.path}, juicefsSync(), []string{from + "/", to + "/"})
	case t.program.name == results.MC:
		return nil, []string{t.program.path, "--quiet", "mirror", from, to}
	case t.operation == nasCopying:
		return nil, line("copy")
	case t.operation == nasRerunning:
		return [][]string{line("copy")}, line("copy")
	case t.program.name == results.Rclone:
		return [][]string{line("sync", "--metadata")}, line("sync", "--metadata")
	}
	return [][]string{line("migrate"), line("migrate")}, line("migrate", "--final", "-o", filepath.Join(t.dir, "report.html"))
}

// makeNASTree creates the files of a workload in dir, three levels deep.
func makeNASTree(dir string, s shape) (*dataset, error) {
	const fanOut = 8
	d, modified := &dataset{datasetID: datasetID{s, disk}, dir: dir}, time.Now().Add(-time.Hour).Truncate(time.Second)
	for i := range s.count {
		leaf := i / s.perDir
		key := fmt.Sprintf("a%d/b%d/c%d/f%d", leaf%fanOut, leaf/fanOut%fanOut, leaf, i%s.perDir)
		if err := d.addFile(key, strings.NewReader(fmt.Sprintf("%*d", s.size, i))); err != nil {
			return nil, err
		}
		if err := os.Chtimes(filepath.Join(dir, key), modified, modified); err != nil {
			return nil, err
		}
	}
	return d, nil
}
