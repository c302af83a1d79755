//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// runEveryday makes the checked runs of one round, and returns the one with the median time.
func (t *trial) runEveryday(ctx context.Context) (results.Run, error) {
	if t.operation == submitting && t.program.isBrigade() {
		node, err := t.startNode(ctx)
		if err != nil {
			return results.Run{}, err
		}
		defer node.kill()
	}
	runs := make([]results.Run, t.repeats())
	for i := range runs {
		run, err := t.runEverydayOnce(ctx)
		if err != nil {
			return run, err
		}
		runs[i] = run
	}
	slices.SortFunc(runs, func(a, b results.Run) int { return cmp.Compare(a.Seconds, b.Seconds) })
	return runs[len(runs)/2], nil
}

func (t *trial) runEverydayOnce(ctx context.Context) (results.Run, error) {
	if t.from.isMinIO() {
		t.source = t.stores.uploaded[t.data]
	}
	t.destination = new(store)
	switch t.operation {
	case listing:
		return t.runListing(ctx)
	case comparing:
		return t.runCheck(ctx)
	case deleting:
		return t.runRemoval(ctx)
	case repeating:
		return t.runOnMirror(ctx)
	case selecting:
		return t.runSelection(ctx)
	case moving:
		return t.runMoveFromDisk(ctx)
	}
	return t.runCopy(ctx, t.data)
}

// measure flushes the disk, runs the program, and returns what it printed too.
func (t *trial) measure(ctx context.Context) (run results.Run, printed string, err error) {
	if err := t.flush(t.dir); err != nil {
		return run, "", err
	}
	c, err := t.program.everyday(t)
	if err != nil {
		return run, "", err
	}
	if t.operation == comparing { // The program must fail, because one object differs.
		c.args = append([]string{"sh", "-c", `! "$@"`, "sh"}, c.args...)
	}
	c.transcript = new(bytes.Buffer)
	run, _, err = t.runCommand(ctx, c)
	return run, c.transcript.String(), err
}

// runCopy measures a run to a new destination, which must then hold want.
func (t *trial) runCopy(ctx context.Context, want *dataset) (run results.Run, err error) {
	t.destination, err = t.stores.newDestination(ctx, t.workload, want)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, t.destination.close()) }()
	if err := want.warm(); err != nil {
		return run, err
	}
	run, _, err = t.measure(ctx)
	if err != nil {
		return run, err
	}
	return run, t.destination.check()
}

// namesPath returns the path of the list that runSelection writes.
func (t *trial) namesPath() string { return filepath.Join(t.dir, "names.txt") }

func (t *trial) runSelection(ctx context.Context) (results.Run, error) {
	selected := t.data.sample(t.stores.seed, listedShare)
	if err := os.WriteFile(t.namesPath(), []byte(strings.Join(selected.keys(), "\n")+"\n"), 0o600); err != nil {
		return results.Run{}, err
	}
	return t.runCopy(ctx, selected)
}

func (t *trial) runMoveFromDisk(ctx context.Context) (results.Run, error) {
	t.source = t.stores.takeMovable(t.workload)
	run, err := t.runCopy(ctx, t.data)
	if err != nil {
		return run, err
	}
	left, err := changeTimes(t.source.Dir)
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("the source still has %d files, want none", len(left))
	}
	return run, err
}

func (t *trial) runListing(ctx context.Context) (results.Run, error) {
	run, printed, err := t.measure(ctx)
	if err != nil {
		return run, err
	}
	return run, checkNamed(printed, t.data.keys())
}

// runCheck measures the comparison with a bucket in which one object has the right size and the
// wrong content.
func (t *trial) runCheck(ctx context.Context) (run results.Run, err error) {
	wrong := t.data.objects[len(t.data.objects)-1]
	if t.stores.mirrors[t.ID] == nil {
		s, err := t.stores.upload(ctx, t.data)
		if err != nil {
			return run, err
		}
		var content bytes.Buffer
		t.data.write(&content, wrong.Key, 0, wrong.Size)
		content.Bytes()[0]++
		put := &s3.PutObjectInput{Bucket: &s.Bucket, Key: &wrong.Key, Body: bytes.NewReader(content.Bytes())}
		if _, err := t.stores.first.client.PutObject(ctx, put); err != nil {
			return run, err
		}
		t.stores.mirrors[t.ID] = s
	}
	t.destination = t.stores.mirrors[t.ID]
	if err := t.data.warm(); err != nil {
		return run, err
	}
	run, printed, err := t.measure(ctx)
	if err != nil {
		return run, fmt.Errorf("want a failure for one difference: %w", err)
	}
	return run, checkNamed(printed, []string{wrong.Key})
}

// seededKey matches the keys of generateSeeded.
var seededKey = regexp.MustCompile(`p\d+/d\d+/f\d+\.bin|file\.bin`)

// checkNamed checks that a program's output names the given keys and no others.
func checkNamed(printed string, want []string) error {
	named := map[string]bool{}
	for _, key := range seededKey.FindAllString(printed, -1) {
		named[key] = true
	}
	got := slices.Sorted(maps.Keys(named))
	want = slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		return fmt.Errorf("the program named %d keys, want %d, starting with %s", len(got), len(want), want[0])
	}
	return nil
}

func (t *trial) runRemoval(ctx context.Context) (run results.Run, err error) {
	t.destination, err = t.stores.clone(ctx, t.data)
	if err != nil {
		return run, err
	}
	run, _, err = t.measure(ctx)
	if err != nil {
		return run, err
	}
	return run, checkMinIO(ctx, t.stores.first.client, t.destination.Bucket, new(dataset))
}
