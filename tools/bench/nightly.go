//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// The workloads in this file are those of a nightly sync, which mostly compares and deletes. They
// and the move prepare and check their own stores. Only Brigade and rclone run them.

func nightlyWorkloads(scale int) []workload {
	row := func(id string, speed float64, op operation, from, to storeKind, count int, route results.Text) workload {
		w := workload{Workload: &results.Workload{ID: id, Route: route}, operation: op, from: from, to: to}
		w.shape = shape{count: count / scale, size: 4 << 10}
		if speed > 0 {
			w.Targets = []results.Target{{Program: results.Rclone, Speed: speed}}
		}
		n, dirs := humanize.Comma(int64(w.shape.count)), humanize.Comma(int64(leafCount(w.shape.count)))
		switch {
		case op == deleting, op == moving:
			w.Data = text(n+" objects", n+" 个对象")
		case from == slowDisk:
			w.latency = time.Millisecond
			w.Data = text(n+" files in "+dirs+" directories, 1 ms per call", n+" 个文件，"+dirs+" 个目录，每次调用延迟 1 ms")
		default:
			w.Data = text(n+" files in "+dirs+" directories", n+" 个文件，"+dirs+" 个目录")
		}
		return w
	}
	unchanged := text("Sync an unchanged tree", "同步未变化的目录树")
	return []workload{
		row("tree-unchanged", 1.2, resyncing, disk, disk, 200_000, unchanged),
		row("tree-reruns", 1.2, rerunning, disk, disk, 100_000, text("Two reruns after a copy", "复制之后重新运行两次")),
		row("tree-latency", 0, resyncing, slowDisk, slowDisk, 20_000, unchanged),
		row("tree-size", 1.1, sizing, disk, none, 200_000, text("Size of a tree", "统计目录树的大小")),
		row("minio-delete", 1.5, deleting, none, minio, 10_000, text("Sync that deletes on MinIO", "在 MinIO 上同步删除")),
		// The speed is that of 1.3 times rclone's time.
		row("minio-move", 0.77, moving, none, minio, 5000, text("Move between two MinIO servers", "在两台 MinIO 服务器之间移动")),
	}
}

func (w workload) isNightly() bool {
	return w.operation == resyncing || w.operation == rerunning || w.operation == sizing || w.operation == deleting || w.operation == moving
}

func (t *trial) runNightly(ctx context.Context) (run results.Run, err error) {
	if t.operation == deleting {
		return t.runDeletion(ctx)
	}
	if t.operation == moving {
		return t.runMove(ctx)
	}
	trees := filepath.Join(filepath.Dir(t.dir), fmt.Sprint("trees-", t.shape.count))
	if err := makeTrees(trees, t.shape); err != nil {
		return run, err
	}
	if t.operation == sizing {
		return t.runSize(ctx, filepath.Join(trees, "source"))
	}
	if t.operation == rerunning {
		return t.runReruns(ctx, filepath.Join(trees, "source"))
	}
	// This walk also brings both trees into the cache.
	before, err := lastChange(trees, 2*t.shape.count)
	if err != nil {
		return run, err
	}
	seen := trees
	if t.from == slowDisk {
		seen = filepath.Join(t.dir, "mount")
		mount, mountErr := slowfs.Mount(trees, seen, slowfs.Options{Delay: t.latency, Cache: runTimeout})
		if mountErr != nil {
			return run, mountErr
		}
		defer func() { err = errors.Join(err, mount.Unmount()) }()
	}
	from, to := filepath.Join(seen, "source"), filepath.Join(seen, "destination")
	if run, err = t.time(ctx, command{args: t.syncArgs(from, to)}); err != nil {
		return run, err
	}
	after, err := lastChange(trees, 2*t.shape.count)
	if err == nil && after != before {
		err = errors.New("the program changed a file, want no change")
	}
	return run, err
}

// syncArgs returns the command line of a sync without limits on its deletions.
func (t *trial) syncArgs(from, to string) []string {
	if t.program.name == results.Rclone {
		return []string{t.program.path, "sync", from, to, "--transfers", "64", "--checkers", "64"}
	}
	return []string{t.program.path, "sync", "--state-dir", t.stateDir(), "--yes",
		"--set", fmt.Sprint("delete.max=", t.shape.count), "--set", "delete.max_share=100%", from, to}
}

// time flushes the disk, and then runs and measures a command.
func (t *trial) time(ctx context.Context, c command) (results.Run, error) {
	if err := t.flush(t.dir); err != nil {
		return results.Run{}, err
	}
	t.commandLine = t.relative(filepath.Base(c.args[0]) + " " + strings.Join(c.args[1:], " "))
	c.env = append(append(c.env, "RCLONE_CONFIG="), environment(t.dir)...)
	if t.operation == sizing {
		c.args = append([]string{"sh", "-c", `exec "$@" >"$0"`, filepath.Join(t.dir, "output")}, c.args...)
	}
	run, _, err := timed(ctx, c, "")
	return run, errors.Join(err, os.RemoveAll(t.stateDir()))
}

func (t *trial) runSize(ctx context.Context, tree string) (run results.Run, err error) {
	if _, err := lastChange(tree, t.shape.count); err != nil {
		return run, err
	}
	if run, err = t.time(ctx, command{args: []string{t.program.path, "size", "--json", tree}}); err != nil {
		return run, err
	}
	output, err := os.ReadFile(filepath.Join(t.dir, "output"))
	var got struct{ Bytes int64 }
	if want := int64(t.shape.count) * t.shape.size; err == nil && (json.Unmarshal(output, &got) != nil || got.Bytes != want) {
		err = fmt.Errorf("the program printed %q, want %d bytes", output, want)
	}
	return run, err
}

// leafCount returns the number of directories that hold the files of a tree.
func leafCount(files int) int { return max(1, files*9/100) }

// makeTrees creates two equal trees of sparse files in dir, unless it exists.
func makeTrees(dir string, s shape) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	leaves, modified := leafCount(s.count), time.Now().Add(-time.Hour)
	for _, side := range []string{"source", "destination"} {
		for leaf := range leaves {
			at := filepath.Join(dir, side, fmt.Sprintf("a%02d/b%02d/c%02d", leaf/600, leaf/25%24, leaf%25))
			err := os.MkdirAll(at, 0o755)
			for i := s.count * leaf / leaves; err == nil && i < s.count*(leaf+1)/leaves; i++ {
				path := filepath.Join(at, fmt.Sprintf("f%06d", i))
				err = errors.Join(os.WriteFile(path, nil, 0o644), os.Truncate(path, s.size), os.Chtimes(path, modified, modified))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// lastChange returns the latest ctime of the files below dir, in nanoseconds. It fails unless there
// are want files.
func lastChange(dir string, want int) (last int64, err error) {
	found := 0
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		var s syscall.Stat_t
		err = syscall.Lstat(path, &s)
		found, last = found+1, max(last, s.Ctim.Nano())
		return err
	})
	if err == nil && found != want {
		err = fmt.Errorf("%s has %d files, want %d", dir, found, want)
	}
	return last, err
}

// runDeletion syncs two buckets of one MinIO server. Both have the object "kept", and the destination
// has the workload's objects as well.
func (t *trial) runDeletion(ctx context.Context) (run results.Run, err error) {
	const source = "source"
	d := &dataset{dir: filepath.Join(t.dir, "minio")}
	if err := writeCertificate(certificatePath(d)); err != nil {
		return run, err
	}
	server, err := startMinIO(ctx, minio, d.dir, d)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, server.close(), os.RemoveAll(d.dir)) }()
	client := minioClient(server.Endpoint, d)
	_, err = client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String(source)})
	if err := errors.Join(err, t.putKept(ctx, client, source), t.fillMinIO(ctx, client, d.dir)); err != nil {
		return run, err
	}
	time.Sleep(time.Second) // Brigade keeps the objects that were written just before its pass.

	t.source = &store{Location: bare.Location{Endpoint: server.Endpoint, Bucket: source}}
	t.destination, t.from = server, minio
	c, err := t.program.command(t) // for the credentials
	if err != nil {
		return run, err
	}
	c.args = t.syncArgs(brigadeURL(server.Endpoint, source), brigadeURL(server.Endpoint, bucket))
	if t.program.name == results.Rclone {
		c.args = append(t.syncArgs("src:"+source, "dst:"+bucket), "--fast-list", "--use-server-modtime")
	}
	c.env = append(c.env, "SSL_CERT_FILE="+certificatePath(d))
	if run, err = t.time(ctx, c); err != nil {
		return run, err
	}
	return run, checkKeys(ctx, client, 1)
}

func (t *trial) putKept(ctx context.Context, client *s3.Client, bucket string) error {
	content := strings.NewReader(strings.Repeat("x", int(t.shape.size)))
	_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("kept"), Body: content})
	return err
}

// fillMinIO gives the bucket of the server in dir the object "kept", and those of the workload.
func (t *trial) fillMinIO(ctx context.Context, client *s3.Client, dir string) error {
	err := t.putKept(ctx, client, bucket)
	// Uploads would take longer than the run. MinIO keeps a small object in one file that does not
	// contain its key.
	stored := os.DirFS(filepath.Join(dir, bucket, "kept"))
	for i := 0; err == nil && i < t.shape.count; i++ {
		err = os.CopyFS(filepath.Join(dir, bucket, fmt.Sprintf("d%03d/f%06d", i/filesPerDir, i)), stored)
	}
	return errors.Join(err, checkKeys(ctx, client, t.shape.count+1))
}

// runMove moves the workload's objects between two MinIO servers. The object "kept" is on both, and
// is excluded.
func (t *trial) runMove(ctx context.Context) (run results.Run, err error) {
	d := &dataset{dir: filepath.Join(t.dir, "minio")}
	if err := writeCertificate(certificatePath(d)); err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(d.dir)) }()
	from, err := startMinIO(ctx, minio, filepath.Join(d.dir, "source"), d)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, from.close()) }()
	to, err := startMinIO(ctx, minio, filepath.Join(d.dir, "destination"), d)
	if err != nil {
		return run, err
	}
	defer func() { err = errors.Join(err, to.close()) }()
	source, destination := minioClient(from.Endpoint, d), minioClient(to.Endpoint, d)
	err = errors.Join(t.fillMinIO(ctx, source, filepath.Join(d.dir, "source")), t.putKept(ctx, destination, bucket))
	if err != nil {
		return run, err
	}

	t.source, t.destination, t.from = from, to, minio
	c, err := t.program.command(t) // a copy
	if err != nil {
		return run, err
	}
	c.args = append(c.args, "--exclude", "kept")
	c.args[1] = "move"
	if t.program.name != results.Rclone {
		c.args = append(c.args, "--move-min-age", "0s") // The objects are new, and rclone does not wait either.
	}
	c.env = append(c.env, "SSL_CERT_FILE="+certificatePath(d))
	if run, err = t.time(ctx, c); err != nil {
		return run, err
	}
	return run, errors.Join(checkKeys(ctx, source, 1), checkKeys(ctx, destination, t.shape.count+1))
}

// checkKeys checks that the bucket has want objects, the last of which is "kept".
func checkKeys(ctx context.Context, client *s3.Client, want int) error {
	found, last := 0, ""
	for pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: aws.String(bucket)}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return err
		}
		for _, o := range page.Contents {
			found, last = found+1, aws.ToString(o.Key)
		}
	}
	if found != want || last != "kept" {
		return fmt.Errorf("the bucket has %d objects up to %q, want %d up to \"kept\"", found, last, want)
	}
	return nil
}
