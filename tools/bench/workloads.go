//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// maxScale is the largest divisor of the workloads' sizes.
const maxScale = 400

// operation is what a workload does with its objects.
type operation int

const (
	copying      operation = iota
	listing                // print the keys
	comparing              // compare two buckets that are already equal
	finishing              // finish the migration of a bucket that has not changed since the first run
	repeating              // run a finished copy again
	streaming              // upload one object from standard input
	downloading            // download a list of URLs
	resyncing              // sync two trees that are already equal; see nightly.go for this and the next four
	rerunning              // sync twice after copying a tree
	sizing                 // count the files of a tree
	deleting               // sync a bucket whose objects have been deleted at the source
	moving                 // move the objects of one bucket to another server
	selecting              // copy the files that a list names; see everyday.go for this and the next two
	copyingFile            // copy one file, which the command names
	submitting             // copy through a running node
	nasRerunning           // copy an unchanged tree from a NAS to a disk again; see nas.go for this and the rest
	nasCopying             // copy a tree within a NAS
	nasFinishing           // finish the migration of an unchanged tree within a NAS
)

// storeKind is the type of a source or destination.
type storeKind int

const (
	none       storeKind = iota
	disk                 // a directory
	synthetic            // a server of package sink
	md5Only              // a server of package sink that knows no checksum other than MD5
	minio                // MinIO over TLS
	plainMinIO           // MinIO without TLS
	farMinIO             // MinIO without TLS, behind a relay that delays its traffic
	secure               // a server of package sink over TLS
	slowDisk             // a directory behind a file system that delays every call
	web                  // nginx with webHosts addresses; see web.go
)

func (k storeKind) isMinIO() bool { return k == minio || k == plainMinIO || k == farMinIO }

// shape describes a set of objects.
type shape struct {
	goTree   string // directory below GOROOT that has the objects; empty means that they are generated
	count    int    // number of generated objects
	size     int64  // bytes per object
	partSize int64  // part size with which the objects were uploaded; 0 means a single request
	zipf     bool   // size is that of the largest object; see sink.ZipfSize
	sizes    distribution
	perDir   int  // on a NAS or in a seeded tree, the number of files in each directory
	plus     bool // the NAS returns attributes with the names of a directory
}

// sizeOf returns the size of object i.
func (s shape) sizeOf(i int) int64 {
	if s.zipf {
		return sink.ZipfSize(int64(i), int64(s.count), s.size)
	}
	return s.size
}

// workload is one row of the benchmark. The embedded struct collects its results.
type workload struct {
	*results.Workload
	operation operation
	from, to  storeKind
	shape     shape
	latency   time.Duration // delay that the servers add to each response
}

// small reports whether the workload consists of many objects of less than 1 MiB.
func (w workload) small() bool { return w.shape.size < 1<<20 }

func (w workload) usesMinIO() bool { return w.from.isMinIO() || w.to.isMinIO() }

// published reports whether the manual shows the workload. Three rounds of all workloads take hours.
func (w workload) published() bool {
	hasOwnTable := w.Sizing || w.NAS || w.Everyday
	return w.Headline || hasOwnTable || slices.Contains([]string{"cluster-small", "urls"}, w.ID)
}

// transfers reports whether the workload needs the content of its objects, and not just their keys.
func (w workload) transfers() bool {
	return w.Everyday || slices.Contains([]operation{copying, repeating, streaming, downloading}, w.operation)
}

// cliPartSize is the default part size of the AWS CLI
// (https://docs.aws.amazon.com/cli/latest/topic/s3-config.html#multipart-chunksize).
const cliPartSize = 8 << 20

// workloads returns all workloads, with their sizes divided by scale.
func workloads(scale int) []workload {
	var (
		tree     = shape{goTree: "src"}
		commands = shape{goTree: "src/cmd"}
		small    = shape{count: 20_000, size: 4 << 10}
		two      = shape{count: 2, size: 1 << 30}
		three    = shape{count: 3, size: 1 << 30}
		parted   = shape{count: 2, size: 512 << 20, partSize: cliPartSize}
		keys     = shape{count: 1_000_000, size: 4 << 10}
		delay    = 50 * time.Millisecond
		far      = 100 * time.Millisecond
	)
	rclone := func(speed float64) results.Target { return results.Target{Program: results.Rclone, Speed: speed} }
	juicefs := func(speed float64) results.Target { return results.Target{Program: results.JuiceFS, Speed: speed} }
	lead := results.Target{Program: results.Rclone, Speed: 1.5, LessCPU: true}
	// Two measurements of the same build differ by a few percent.
	noSlower := results.Target{Program: results.Previous, Speed: 0.95}
	row := func(id string, targets ...results.Target) *results.Workload {
		return &results.Workload{ID: id, Targets: targets}
	}
	headline := func(id string, targets ...results.Target) *results.Workload {
		return &results.Workload{ID: id, Targets: targets, Headline: true}
	}
	fastest := []results.Target{rclone(1.1), juicefs(1.1), {Program: results.MC, Speed: 1.1}}
	all := []workload{
		{headline("real-upload", fastest...), copying, disk, plainMinIO, commands, 0},
		{headline("real-small", fastest...), copying, plainMinIO, plainMinIO, commands, 0},
		{headline("real-download", fastest...), copying, plainMinIO, disk, commands, 0},
		{headline("real-large", fastest...), copying, plainMinIO, plainMinIO, shape{count: 2, size: 400 << 20, partSize: cliPartSize}, 0},
		{row("disk-disk-small", rclone(2), juicefs(1)), copying, disk, disk, small, 0},
		{headline("disk-disk-tree"), copying, disk, disk, tree, 0},
		{row("disk-disk-large"), copying, disk, disk, shape{count: 2, size: 512 << 20}, 0},
		{row("s3-disk-small", rclone(2), juicefs(1)), copying, synthetic, disk, small, 0},
		{row("s3-disk-large", rclone(1.3)), copying, synthetic, disk, two, 0},
		{row("s3-disk-multipart"), copying, synthetic, disk, parted, 0},
		{row("disk-s3-small", juicefs(2), lead, noSlower), copying, disk, synthetic, small, 0},
		{headline("disk-s3-tree"), copying, disk, synthetic, tree, 0},
		{row("disk-s3-medium", lead, noSlower), copying, disk, synthetic, shape{count: 400, size: 1 << 20}, 0},
		{row("disk-s3-large", lead, noSlower), copying, disk, synthetic, three, 0},
		{row("disk-md5-large", juicefs(1)), copying, disk, md5Only, two, 0},
		{row("s3-s3-small", lead, noSlower), copying, synthetic, synthetic, small, 0},
		{row("s3-s3-latency", noSlower), copying, synthetic, synthetic, shape{count: 10_000, size: 4 << 10}, delay},
		{row("s3-s3-large", lead, noSlower), copying, synthetic, synthetic, three, 0},
		{row("s3-s3-multipart"), copying, synthetic, synthetic, parted, 0},
		{headline("s3-s3-far-few", juicefs(0.9)), copying, synthetic, synthetic, shape{count: 100, size: 4 << 10}, far},
		{row("s3-s3-far-medium", rclone(1.1)), copying, synthetic, synthetic, shape{count: 500, size: 2 << 20}, far},
		{headline("s3-s3-far-large", rclone(3.8), juicefs(1)), copying, synthetic, synthetic, shape{count: 1, size: 2 << 30}, far},
		{row("minio-minio-large", rclone(1.2)), copying, minio, minio, parted, 0},
		{row("pipe-minio", rclone(1), results.Target{Program: results.MC, Speed: 1}), streaming, disk, minio, shape{count: 1, size: 2 << 30}, 0},
		{row("urls", results.Target{Program: results.Aria2, Speed: 1}), downloading, synthetic, disk, shape{count: 10_000, size: 4 << 10}, delay},
		{row("urls-hosts", results.Target{Program: results.Aria2, Speed: 1}), downloading, web, disk, shape{count: 19_000, size: 4 << 10}, delay},
		{row("list", lead, noSlower), listing, synthetic, none, keys, 0},
		{row("list-latency", lead, noSlower), listing, synthetic, none, shape{count: 200_000, size: 4 << 10}, delay},
		{row("compare", lead, noSlower), comparing, synthetic, synthetic, keys, 0},
		{row("second-pass"), repeating, synthetic, synthetic, shape{count: 100_000, size: 16}, 0},
		{row("final-pause", results.Target{Program: results.EqualBuckets, Speed: 0.33}), finishing, synthetic, synthetic, keys, 20 * time.Millisecond},
	}
	cluster := func(id string, objects shape, slow int64, late int) workload {
		w := &results.Workload{ID: id, Nodes: 5, Link: 100e6, SlowLink: slow, Late: late}
		return workload{w, copying, synthetic, synthetic, objects, 0}
	}
	clusterSmall := shape{count: 5000, size: 256 << 10}
	withWorkers := cluster("cluster-workers", clusterSmall, 0, 0)
	withWorkers.Workers = 2
	overTLS := func(id string, objects shape) workload {
		return workload{&results.Workload{ID: id, Sizing: true}, copying, secure, secure, objects, 0}
	}
	all = append(all,
		overTLS("tls-small", small),
		overTLS("tls-medium", shape{count: 1000, size: 1 << 20}),
		overTLS("tls-large", shape{count: 2, size: 1 << 30, partSize: cliPartSize}),
		cluster("cluster-small", clusterSmall, 0, 0),
		withWorkers,
		cluster("cluster-few", shape{count: 20, size: 50e6}, 0, 0),
		cluster("cluster-one", shape{count: 1, size: 1500e6, partSize: cliPartSize}, 0, 0),
		cluster("cluster-slow", shape{count: 500, size: 2 << 20}, 10e6, 0),
		cluster("cluster-join", shape{count: 2000, size: 500e6, partSize: cliPartSize, zipf: true}, 0, 2),
	)
	for i := range all {
		w := &all[i]
		if w.shape.size > 1<<20 {
			w.shape.size /= int64(scale)
		} else if w.shape.count > 0 {
			w.shape.count = max(w.shape.count/scale, 1)
		}
		w.Route, w.Data = w.describeRoute(), w.describeData()
	}
	return slices.Concat(everydayWorkloads(scale), all, nightlyWorkloads(scale), nasWorkloads(scale))
}

func text(english, chinese string) results.Text {
	return results.Text{English: english, Chinese: chinese}
}

func (w workload) describeRoute() results.Text {
	switch w.operation {
	case listing:
		return text("List a synthetic bucket", "列举模拟存储桶")
	case comparing:
		return text("Compare two equal synthetic buckets", "比较两个相同的模拟存储桶")
	case repeating:
		return text("Second pass between synthetic buckets", "模拟存储桶之间的第二轮")
	case streaming:
		return text("Standard input to MinIO over TLS", "标准输入到 MinIO（TLS）")
	case downloading:
		if w.from == web {
			return text("URL list on 200 hosts to disk, with slow hosts and dead links", "200 个主机上的 URL 列表到磁盘，含慢速主机和失效链接")
		}
		return text("URL list to disk", "URL 列表到磁盘")
	case finishing:
		return text("Finish an unchanged synthetic migration", "完成没有变更的模拟迁移")
	}
	return map[[2]storeKind]results.Text{
		{disk, disk}:             text("Disk to disk", "磁盘到磁盘"),
		{synthetic, disk}:        text("Synthetic S3 to disk", "模拟 S3 到磁盘"),
		{disk, synthetic}:        text("Disk to synthetic S3", "磁盘到模拟 S3"),
		{disk, md5Only}:          text("Disk to synthetic MD5-only S3", "磁盘到只支持 MD5 的模拟 S3"),
		{synthetic, synthetic}:   text("Synthetic S3 to S3", "模拟 S3 之间"),
		{secure, secure}:         text("Synthetic S3 to S3 over TLS", "模拟 S3 之间（TLS）"),
		{disk, plainMinIO}:       text("Disk to MinIO", "磁盘到 MinIO"),
		{plainMinIO, disk}:       text("MinIO to disk", "MinIO 到磁盘"),
		{plainMinIO, plainMinIO}: text("MinIO to MinIO", "MinIO 到 MinIO"),
		{minio, minio}:           text("MinIO to MinIO over TLS", "MinIO 到 MinIO（TLS）"),
	}[[2]storeKind{w.from, w.to}]
}

func (w workload) describeData() results.Text {
	count := humanize.Comma(int64(w.shape.count))
	objects := count + " × " + strings.Replace(humanize.IBytes(uint64(w.shape.size)), ".0 ", " ", 1)
	t := text(objects, objects)
	switch {
	case w.shape.goTree != "":
		t = text("small files (Go's "+w.shape.goTree+")", "小文件（Go 的 "+w.shape.goTree+"）")
	case !w.transfers():
		t = text(count+" keys", count+" 个键")
	case w.shape.zipf:
		t = text(strings.Replace(objects, "×", "objects of 1 KiB to", 1), strings.Replace(objects, "×", "个对象，1 KiB 至", 1))
	case w.shape.partSize > 0:
		t = text(objects+", multipart ETag", objects+"，分片 ETag")
	case w.from == synthetic && !w.small():
		t = text(objects+", whole-object MD5", objects+"，整个对象的 MD5")
	}
	if w.latency > 0 {
		t.English += fmt.Sprintf(", %d ms latency", w.latency.Milliseconds())
		t.Chinese += fmt.Sprintf("，延迟 %d ms", w.latency.Milliseconds())
	}
	return t
}
