//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

// settleTime is the age of the files when the first everyday workload starts. Brigade makes extra
// checks of a file whose ctime is recent, and a ctime cannot be backdated.
const settleTime = 12 * time.Second

// minMultipart is the size from which the benchmark uploads an everyday file in parts.
const minMultipart = 64 << 20

// everydayStores holds the servers and the copies that the everyday workloads share. Starting them
// for each run would take longer than most runs.
type everydayStores struct {
	dir           string
	seed          uint64
	first, second *minioServer // a copy between two buckets goes to the second; nil if no workload needs them
	relay         net.Listener // leads to the first server

	uploaded map[*dataset]*store // buckets that never change
	movable  map[string][]string // by workload ID, the trees that have not been moved yet
	mirrors  map[string]*store   // by workload ID, the finished copy that all runs share
	hasState map[string]bool     // by workload ID and program, whether the program has run on the mirror
	names    int                 // the number of names that newName has returned
}

// minioServer is a MinIO server with a bucket for each use.
type minioServer struct {
	*store
	dir    string
	client *s3.Client
}

// prepareEveryday creates the files of the workloads and starts their servers. The caller must close
// the result, even after an error.
func (b *bench) prepareEveryday(ctx context.Context, workloads []workload) (*everydayStores, error) {
	e := &everydayStores{
		dir: b.dir, seed: b.results.Seed,
		uploaded: map[*dataset]*store{}, movable: map[string][]string{}, mirrors: map[string]*store{},
		hasState: map[string]bool{},
	}
	fmt.Printf("creating the everyday files from -seed %d\n", e.seed)
	for _, w := range workloads {
		d, err := b.dataset(ctx, w)
		if err != nil {
			return e, err
		}
		if w.operation == moving {
			if err := e.addMovable(w, d, b.maxRuns(w)); err != nil {
				return e, err
			}
		}
	}
	settled := time.After(b.settleTime)
	if slices.ContainsFunc(workloads, workload.usesMinIO) {
		if err := e.startServers(ctx); err != nil {
			return e, err
		}
	}
	for _, w := range workloads {
		if w.from.isMinIO() || w.operation == deleting {
			if err := e.addUploaded(ctx, b.datasets[w.datasetID()]); err != nil {
				return e, err
			}
		}
	}
	select {
	case <-settled:
		return e, nil
	case <-ctx.Done():
		return e, ctx.Err()
	}
}

// maxRuns returns the number of runs that all programs together may make of a workload.
func (b *bench) maxRuns(w workload) (runs int) {
	for _, p := range b.contenders {
		if p.supports(w) {
			runs += (b.rounds + b.extra) * w.repeats()
		}
	}
	return runs
}

// newName returns an unused name for a bucket or a directory.
func (e *everydayStores) newName() string {
	e.names++
	return fmt.Sprint("everyday-", e.names)
}

// addMovable creates the sources for the runs of a move.
func (e *everydayStores) addMovable(w workload, d *dataset, runs int) error {
	for range runs {
		tree := &dataset{datasetID: d.datasetID, dir: filepath.Join(e.dir, e.newName())}
		if err := tree.generateSeeded(e.seed); err != nil {
			return err
		}
		e.movable[w.ID] = append(e.movable[w.ID], tree.dir)
	}
	return nil
}

// takeMovable returns a source that addMovable has created.
func (e *everydayStores) takeMovable(w workload) *store {
	trees := e.movable[w.ID]
	e.movable[w.ID] = trees[1:]
	return &store{Location: bare.Location{Dir: trees[0]}}
}

func (e *everydayStores) startServers(ctx context.Context) (err error) {
	e.first, err = e.startServer(ctx)
	if err != nil {
		return err
	}
	e.second, err = e.startServer(ctx)
	if err != nil {
		return err
	}
	e.relay, err = startRelay(strings.TrimPrefix(e.first.Endpoint, "http://"), farRoundTrip)
	return err
}

func (e *everydayStores) startServer(ctx context.Context) (*minioServer, error) {
	d := &dataset{dir: filepath.Join(e.dir, e.newName())}
	s, err := startMinIO(ctx, plainMinIO, d.dir, d)
	if err != nil {
		return nil, err
	}
	return &minioServer{store: s, dir: d.dir, client: minioClient(s.Endpoint, d)}, nil
}

func (e *everydayStores) close() (err error) {
	if e.relay != nil {
		err = e.relay.Close()
	}
	for _, s := range []*minioServer{e.first, e.second} {
		if s != nil {
			err = errors.Join(err, s.close())
		}
	}
	return err
}

// addUploaded uploads a dataset to the first server, unless it is there already.
func (e *everydayStores) addUploaded(ctx context.Context, d *dataset) (err error) {
	if e.uploaded[d] == nil {
		e.uploaded[d], err = e.upload(ctx, d)
	}
	return err
}

// upload returns a new bucket on the first server, with a dataset in it.
func (e *everydayStores) upload(ctx context.Context, d *dataset) (*store, error) {
	s, err := e.newBucket(ctx, e.first, d)
	if err != nil {
		return nil, err
	}
	return s, uploadAll(ctx, e.first.client, s.Bucket, d)
}

// clone returns a new bucket with the objects of an uploaded dataset. Copying MinIO's files is much
// faster than uploading them again.
func (e *everydayStores) clone(ctx context.Context, d *dataset) (*store, error) {
	s, err := e.newBucket(ctx, e.first, d)
	if err != nil {
		return nil, err
	}
	original := os.DirFS(filepath.Join(e.first.dir, e.uploaded[d].Bucket))
	if err := os.CopyFS(filepath.Join(e.first.dir, s.Bucket), original); err != nil {
		return nil, err
	}
	listed, err := listMinIO(ctx, e.first.client, s.Bucket)
	if err == nil && len(listed) != len(d.objects) {
		err = fmt.Errorf("a cloned bucket has %d objects, want %d", len(listed), len(d.objects))
	}
	return s, err
}

// newBucket returns an empty bucket, whose check expects a dataset.
func (e *everydayStores) newBucket(ctx context.Context, server *minioServer, d *dataset) (*store, error) {
	s := &store{Location: bare.Location{Endpoint: server.Endpoint, Bucket: e.newName()}}
	s.check = func() error { return checkMinIO(ctx, server.client, s.Bucket, d) }
	_, err := server.client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &s.Bucket})
	return s, err
}

// newDestination returns an empty destination for a workload, whose check expects a dataset.
func (e *everydayStores) newDestination(ctx context.Context, w workload, d *dataset) (*store, error) {
	if w.to == disk {
		dir := filepath.Join(e.dir, e.newName())
		s := &store{Location: bare.Location{Dir: dir}}
		s.check = func() error { return d.checkDir(dir) }
		s.close = func() error { return w.discard(dir) }
		return s, nil
	}
	server := e.first
	if w.from.isMinIO() {
		server = e.second
	}
	s, err := e.newBucket(ctx, server, d)
	s.close = func() error { return w.discard(filepath.Join(server.dir, s.Bucket)) }
	if w.to == farMinIO {
		s.Endpoint = "http://" + e.relay.Addr().String()
	}
	return s, err
}
