//go:build linux

package main

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// keysPerPage is the maximum number of keys in one page of a listing.
const keysPerPage = 1000

// trial is one run of one program on one workload.
type trial struct {
	workload
	program             program
	data                *dataset
	source, destination *store
	dir                 string          // the program's home directory, which only this run uses
	commandLine         string          // set by run
	final               bool            // the first run of a migration has ended
	stores              *everydayStores // nil unless the workload is an everyday one
	flush               func(dir string) error
}

// run runs the program with a fresh destination and fresh state, and checks the result.
func (t *trial) run(ctx context.Context) (run results.Run, err error) {
	if err := os.Mkdir(t.dir, 0o700); err != nil {
		return run, err
	}
	if t.Everyday {
		return t.runEveryday(ctx)
	}
	if t.NAS {
		return t.runOnNAS(ctx)
	}
	if t.isNightly() {
		return t.runNightly(ctx)
	}
	t.destination, err = openDestination(ctx, t.workload, t.data, filepath.Join(t.dir, "destination"))
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, t.destination.close(), os.RemoveAll(t.stateDir())) }()
	if err := t.data.warm(); err != nil {
		return run, err
	}
	if err := t.runFirst(ctx); err != nil {
		return run, fmt.Errorf("the first run: %w", err)
	}
	// No program should pay for writing what an earlier one left in the page cache.
	if err := t.flush(t.dir); err != nil {
		return run, err
	}
	sourceBefore, destinationBefore := t.source.stats(nil), t.destination.stats(nil)
	var lines int
	if t.Nodes > 0 {
		run, err = t.runCluster(ctx)
	} else {
		run, lines, err = t.runProgram(ctx)
	}
	if err != nil {
		return run, err
	}
	run.Source, run.Destination = t.source.stats(sourceBefore), t.destination.stats(destinationBefore)
	return run, t.check(run, lines)
}

// runFirst makes the run that precedes the measured one, if the workload has one.
func (t *trial) runFirst(ctx context.Context) error {
	if !t.migrates() && t.operation != repeating {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, firstRunTimeout)
	defer cancel()
	if _, _, err := t.runProgram(ctx); err != nil {
		return err
	}
	t.final = t.migrates()
	if t.program.name == results.EqualBuckets {
		return os.RemoveAll(t.stateDir())
	}
	return nil
}

// migrates reports whether the trial measures migrate --final, rather than its reference.
func (t *trial) migrates() bool {
	return t.operation == finishing && t.program.name != results.EqualBuckets
}

// stateDir returns the directory for Brigade's state.
func (t *trial) stateDir() string {
	if t.Everyday { // A user's state outlasts a run too.
		return filepath.Join(t.stores.dir, t.ID+"-"+t.program.name+"-state")
	}
	return filepath.Join(t.dir, "state")
}

func (t *trial) runProgram(ctx context.Context) (run results.Run, lines int, err error) {
	c, err := t.program.command(t)
	if err != nil {
		return run, 0, err
	}
	return t.runCommand(ctx, c)
}

// runCommand measures a command of the program, in the trial's environment.
func (t *trial) runCommand(ctx context.Context, c command) (run results.Run, lines int, err error) {
	c.env = append(c.env, environment(t.dir)...)
	if t.from == minio || t.to == minio {
		c.env = append(c.env, "SSL_CERT_FILE="+certificatePath(t.data))
	}
	if certificate := t.source.certificate; certificate != nil { // all synthetic servers have the same one
		path := filepath.Join(t.dir, "server.crt")
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}), 0o600); err != nil {
			return run, 0, err
		}
		c.env = append(c.env, "SSL_CERT_FILE="+path)
	}
	t.commandLine = t.relative(filepath.Base(c.args[0]) + " " + strings.Join(c.args[1:], " "))
	t.commandLine = strings.ReplaceAll(t.commandLine, t.program.path, filepath.Base(t.program.path)) // in a shell's arguments
	flushDir := ""
	if t.to == disk && !t.program.durable {
		flushDir = t.destination.Dir
		t.commandLine += " && sync -f " + t.relative(flushDir)
	}
	return timed(ctx, c, flushDir)
}

// relative removes the benchmark's temporary directory from all paths in s.
func (t *trial) relative(s string) string { return strings.ReplaceAll(s, filepath.Dir(t.dir)+"/", "") }

// check returns an error unless the run did all of the workload's work.
func (t *trial) check(run results.Run, lines int) error {
	switch t.operation {
	case listing:
		if lines < t.shape.count {
			return fmt.Errorf("the program printed %d lines, want at least %d", lines, t.shape.count)
		}
		return t.checkListed(run.Source)
	case comparing, finishing, repeating:
		return errors.Join(t.checkListed(run.Source), t.checkListed(run.Destination))
	}
	return t.destination.check()
}

// checkListed checks that a server was asked for enough pages to list its bucket, and for no content.
func (t *trial) checkListed(stats *sink.Stats) error {
	pages, want := stats.Requests["ListObjects"], int64((t.shape.count+keysPerPage-1)/keysPerPage)
	if pages < want || stats.BytesOut > 0 {
		return fmt.Errorf("the program listed %d pages and read %d bytes, want at least %d pages and no bytes", pages, stats.BytesOut, want)
	}
	return nil
}

// syncFileSystem writes all pending changes of the file system that holds dir.
func syncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}
