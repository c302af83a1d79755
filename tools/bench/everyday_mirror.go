//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/tools/bench/bare"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// runOnMirror measures the repetition of a finished copy. All programs share the copy that the first
// one has made. It loses one file before each run, so that a run that compares nothing is noticed.
func (t *trial) runOnMirror(ctx context.Context) (run results.Run, err error) {
	if err := t.prepareMirror(ctx); err != nil {
		return run, fmt.Errorf("the first runs: %w", err)
	}
	lost := t.data.objects[len(t.data.objects)/2]
	if err := t.removeCopy(ctx, lost.Key); err != nil {
		return run, err
	}
	began := time.Now()
	run, _, err = t.measure(ctx)
	if err != nil {
		return run, err
	}
	times, err := t.copyTimes(ctx)
	if err != nil {
		return run, err
	}
	if len(times) != len(t.data.objects) {
		return run, fmt.Errorf("the destination has %d objects, want %d", len(times), len(t.data.objects))
	}
	for key, changed := range times {
		if key != lost.Key && changed.After(began) {
			return run, fmt.Errorf("the program changed %s, want no change", key)
		}
	}
	return run, t.checkCopy(ctx, lost)
}

// prepareMirror sets the destination. Before a program's first round, it makes the copy if there is
// none, and then one more run, so that a program with a state has that of a nightly job.
func (t *trial) prepareMirror(ctx context.Context) (err error) {
	t.destination = t.stores.mirrors[t.ID]
	if t.destination == nil {
		if _, err := t.runCopy(ctx, t.data); err != nil {
			return err
		}
		t.stores.mirrors[t.ID] = t.destination
	}
	id := t.ID + " " + t.program.name
	if t.program.isBrigade() && !t.stores.hasState[id] {
		t.stores.hasState[id] = true
		_, _, err = t.measure(ctx)
	}
	return err
}

func (t *trial) removeCopy(ctx context.Context, key string) error {
	if t.to == disk {
		return os.RemoveAll(filepath.Join(t.destination.Dir, key))
	}
	_, err := t.stores.first.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &t.destination.Bucket, Key: &key})
	return err
}

func (t *trial) checkCopy(ctx context.Context, o bare.Object) error {
	if t.to == disk {
		return t.data.checkFile(t.destination.Dir, o)
	}
	return checkObject(ctx, t.stores.first.client, t.destination.Bucket, t.data, o)
}

// copyTimes returns when each object of the destination last changed.
func (t *trial) copyTimes(ctx context.Context) (map[string]time.Time, error) {
	if t.to == disk {
		return changeTimes(t.destination.Dir)
	}
	return listMinIO(ctx, t.stores.first.client, t.destination.Bucket)
}

// changeTimes returns the ctime of each file below dir, by its key. dir need not exist.
func changeTimes(dir string) (map[string]time.Time, error) {
	times := map[string]time.Time{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(key string, entry fs.DirEntry, err error) error {
		if key == "." && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		var s syscall.Stat_t
		err = syscall.Lstat(filepath.Join(dir, key), &s)
		times[key] = time.Unix(s.Ctim.Unix())
		return err
	})
	return times, err
}
