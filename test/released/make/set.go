package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/released/replay"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// set holds the state of one scenario while it is recorded.
type set struct {
	release *release
	dir     string // the directory to archive
	store   *released.Store
	program *released.Program
	states  [][]string // data directories, grouped by cluster

	mu  sync.Mutex
	let map[string]int // number of object writes, by job
}

func (r *release) newSet(name string) (*set, error) {
	store, err := released.StartStore()
	if err != nil {
		return nil, err
	}
	s := &set{release: r, dir: filepath.Join(r.work, name), store: store, let: map[string]int{}}
	machine := filepath.Join(r.work, "machine-id")
	s.program = &released.Program{
		Path: r.program, Dir: s.dir, Env: append(store.Environment(), secrets()...),
		// Jobs with local files record the machine ID, so substitute a fake one.
		Wrap: []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/machine-id && exec "$@"`, machine},
	}
	return s, errors.Join(os.WriteFile(machine, []byte(strings.Repeat("0f", 16)+"\n"), 0o644), os.MkdirAll(filepath.Join(s.dir, "said"), 0o700))
}

// secrets returns dummy credentials as environment variables.
func secrets() []string {
	return []string{
		"BRIGADE_SRC_ACCESS_KEY=reader", "BRIGADE_SRC_SECRET_KEY=not-a-secret-1", "BRIGADE_DST_ACCESS_KEY=writer", "BRIGADE_DST_SECRET_KEY=not-a-secret-2",
		"MAIL_PASSWORD=not-a-secret-3", "HOOK_SECRET=not-a-secret-4", "HOOK_URL=http://127.0.0.1:9/hook",
		"WEB_TOKEN=" + released.WebToken,
	}
}

// finish saves the store's contents and the hashes of the replicated state.
func (s *set) finish() error {
	if err := s.store.SaveTo(s.dir); err != nil {
		return err
	}
	all := map[string]replay.Hash{}
	for _, folders := range s.states {
		text, err := output("env", append([]string{"-C", s.dir, filepath.Join(s.release.bin, "statehash")}, folders...)...)
		if err == nil {
			err = json.Unmarshal([]byte(text), &all)
		}
		if err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, "state.json"), text, 0o644)
}

// source and destination return the URLs for a job. The source is a synthetic bucket with the given
// number and size of objects.
func source(objects, size int) string {
	return fmt.Sprintf("s3://syn%d-%d/?endpoint=%s&path_style=true&region=eu-1", objects, size, released.SourceEndpoint)
}

func destination(job string) string {
	return fmt.Sprintf("s3://copies/%s/?endpoint=%s&path_style=true&region=eu-1", job, released.DestinationEndpoint)
}

// job writes a job file.
func (s *set) job(id, source, destination string, more ...string) (string, error) {
	text := fmt.Sprintf("id: %s\nsource: {url: %q}\ndestination: {url: %q}\n%s\n", id, source, destination, strings.Join(more, "\n"))
	path := filepath.Join(s.release.work, id+".yaml")
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// add submits a job to a node and waits until it reaches the given state.
func (s *set) add(n *released.Node, state, id, source, destination string, more ...string) error {
	file, err := s.job(id, source, destination, more...)
	if err != nil {
		return err
	}
	if _, err := n.Ctl(0, "add", file, "--yes"); err != nil {
		return err
	}
	return n.Reaches(id, state)
}

// keep saves the JSON output of a ctl command.
func (s *set) keep(n *released.Node, name string, args ...string) error {
	out, err := n.Ctl(0, append(args, "--json")...)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, "said", name+".json"), []byte(out), 0o644)
}

// keepAll saves the output that must survive an upgrade: the settings, tokens and history, and the
// status and records of the given finished jobs.
func (s *set) keepAll(n *released.Node, jobs ...string) error {
	err := errors.Join(s.keep(n, "settings", "set"), s.keep(n, "tokens", "token", "list"), s.keep(n, "history", "history"))
	for _, id := range jobs {
		err = errors.Join(err, s.keep(n, "job-"+id, "status", "--jobID", id), s.keep(n, "report-"+id, "report", id),
			s.keep(n, "errors-"+id, "errors", id), s.keep(n, "spec-"+id, "look", id))
	}
	return err
}

// to reports whether q is the operation op on the job's destination prefix.
func to(q s3op.Request, op s3op.Operation, job string) bool {
	return q.Op == op && q.Bucket == "copies" && (strings.HasPrefix(q.Key, job+"/") || strings.HasPrefix(q.Query.Get("prefix"), job+"/"))
}

// after reports whether q writes one of the job's objects after the first n writes. It counts
// writes, because the program chooses their order.
func (s *set) after(q s3op.Request, job string, n int) bool {
	if !to(q, s3op.PutObject, job) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.let[job]++
	return s.let[job] > n
}

// stopAll shuts nodes down gracefully.
func stopAll(nodes ...*released.Node) (err error) {
	for _, n := range nodes {
		code, ended := n.End(syscall.SIGTERM)
		if err = errors.Join(err, ended); ended == nil && code != 0 {
			err = errors.Join(err, fmt.Errorf("%s exited with code %d: %s", n.Data, code, n.Output()))
		}
	}
	return err
}
