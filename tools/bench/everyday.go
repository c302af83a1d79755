//go:build linux

package main

import (
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// The everyday workloads are short pieces of work other than bulk copies, each beside the fastest
// program that a user would pick instead. They take minutes in all, and have their own results
// file, so that they can be measured and published without the others.

// The values of -group.
const (
	everydayGroup = "everyday"
	bulkGroup     = "bulk"
)

func (w workload) group() string {
	if w.Everyday {
		return everydayGroup
	}
	return bulkGroup
}

const (
	// listedShare is the divisor of the number of files that a list of names selects.
	listedShare = 20
	// farRoundTrip is the round-trip time to a farMinIO.
	farRoundTrip = 20 * time.Millisecond
)

// everydayWorkloads returns the everyday workloads, with their sizes divided by scale.
func everydayWorkloads(scale int) []workload {
	files := func(count int, size int64) shape {
		return shape{count: max(count/scale, 2), size: size, perDir: 20, sizes: uniformSizes}
	}
	var (
		one   = shape{count: 1, size: 100, perDir: 1, sizes: equalSizes}
		large = shape{count: 1, size: 512 << 20 / int64(scale), perDir: 1, sizes: equalSizes}
		mixed = shape{count: max(1500/scale, 2), size: 100 << 20 / int64(scale), perDir: 15, sizes: logNormalSizes}
		few   = files(200, 16<<10)
		small = files(2000, 16<<10)
		many  = files(10_000, 16<<10)
		huge  = files(100_000, 200)
	)
	row := func(id string, speed float64, op operation, from, to storeKind, s shape, route results.Text) workload {
		w := workload{&results.Workload{ID: id, Route: route, Everyday: true}, op, from, to, s, 0}
		w.Data = describeFiles(s)
		if speed > 0 {
			w.Targets = []results.Target{{Program: results.Fastest, Speed: speed}}
		}
		return w
	}
	const s3 = plainMinIO
	return []workload{
		row("tiny", 0.5, copyingFile, disk, s3, one, text("Upload", "上传")),
		row("ls-one", 0.7, listing, s3, none, one, text("List", "列举")),
		row("node", 0.9, submitting, disk, disk, few, text("Copy through a node", "通过节点复制")),
		row("far", 0.9, copying, disk, farMinIO, few, text("Upload at 20 ms", "延迟 20 ms 的上传")),
		row("rerun-disk", 1, repeating, disk, disk, huge, text("Rerun between disks", "磁盘之间重新运行")),
		row("rerun-s3", 1, repeating, disk, s3, many, text("Rerun an upload", "重新运行上传")),
		row("check", 1.5, comparing, disk, s3, mixed, text("Check an upload", "检查上传结果")),
		row("names", 1.1, selecting, disk, disk, huge, text("Copy 5% by name", "按名称复制 5%")),
		row("disk-small", 0.9, copying, disk, disk, many, text("Disk to disk", "磁盘到磁盘")),
		row("disk-mixed", 0, copying, disk, disk, mixed, text("Disk to disk", "磁盘到磁盘")),
		row("s3-large", 1.2, copying, s3, s3, large, text("MinIO to MinIO", "MinIO 到 MinIO")),
		row("move-s3", 0, moving, disk, s3, small, text("Move to MinIO", "移动到 MinIO")),
		row("move-disk", 0.15, moving, disk, disk, small, text("Move within a disk", "在磁盘内移动")),
		row("delete", 0.9, deleting, none, s3, small, text("Delete", "删除")),
	}
}

func describeFiles(s shape) results.Text {
	count := humanize.Comma(int64(s.count))
	switch s.sizes {
	case equalSizes:
		size := "1 × " + humanize.IBytes(uint64(s.size))
		return text(size, size)
	case logNormalSizes:
		return text(count+" mixed files", count+" 个大小不一的文件")
	}
	return text(count+" small files", count+" 个小文件")
}

// peers returns the programs that run an everyday workload beside Brigade.
func (w workload) peers() []string {
	const rclone, juicefs, s5cmd, mc = results.Rclone, results.JuiceFS, results.S5cmd, results.MC
	onDisks := w.from == disk && w.to == disk
	switch w.operation {
	case submitting:
		return []string{results.Local}
	case comparing: // The others cannot compare content.
		return []string{rclone}
	case selecting:
		return []string{rclone, results.Rsync}
	case listing, deleting, copyingFile:
		return []string{rclone, s5cmd, mc}
	case moving:
		if onDisks {
			return []string{rclone}
		}
		return []string{rclone, s5cmd, mc}
	}
	switch {
	case onDisks && w.operation == repeating:
		return []string{rclone, juicefs, results.Rsync}
	case onDisks:
		return []string{rclone, juicefs, results.Rsync, results.Cp}
	case w.from.isMinIO(): // s5cmd supports only one endpoint.
		return []string{rclone, juicefs, mc}
	}
	return []string{rclone, juicefs, s5cmd, mc}
}

// repeats returns the number of runs whose median is the result of one round. A single run of a few
// milliseconds would mostly measure the scheduler.
func (w workload) repeats() int {
	isOneSmallFile := w.shape.count == 1 && w.small()
	if isOneSmallFile || w.operation == submitting {
		return 5
	}
	return 1
}
