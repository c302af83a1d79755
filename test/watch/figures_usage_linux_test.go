//go:build integration && figures

package watch_test

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// usage is a sample of the cluster's resources. Each slice has one value for each node.
type usage struct {
	at       time.Time
	cpu      []float64 // seconds so far
	resident []float64 // MiB
	data     []float64 // MiB in the data directory
	snapshot float64   // KiB in a snapshot of the replicated state
}

// procField returns the field with index i after a marker in one of the node's files in /proc.
func (c *cluster) procField(n *node, file, marker string, i int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.proc.PID(), file))
	must(c.t, err)
	_, rest, _ := strings.Cut(string(text), marker)
	value, err := strconv.ParseFloat(strings.Fields(rest)[i], 64)
	must(c.t, err)
	return value
}

// processUsage returns a sample without the sizes of stored data, and causes no work on the nodes.
func (c *cluster) processUsage() usage {
	const utime, stime, ticksPerSecond = 11, 12, 100
	u := usage{at: time.Now()}
	for _, n := range c.nodes {
		u.cpu = append(u.cpu, (c.procField(n, "stat", ") ", utime)+c.procField(n, "stat", ") ", stime))/ticksPerSecond)
		u.resident = append(u.resident, c.procField(n, "status", "VmRSS:", 0)/1024)
	}
	return u
}

func (c *cluster) usage() usage {
	u := c.processUsage()
	for _, n := range c.nodes {
		u.data = append(u.data, float64(treeSize(n.data))/(1<<20))
	}
	c.insist("a snapshot is read", func(ctx context.Context, api *client.Client) error {
		return api.Snapshot(ctx, true, func(r io.Reader) error {
			size, err := io.Copy(io.Discard, r)
			u.snapshot = float64(size) / 1024
			return err
		})
	})
	return u
}

// treeSize returns the bytes in a directory tree. It ignores files that vanish meanwhile.
func treeSize(dir string) (size int64) {
	filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return nil
	})
	return size
}

// cpuSince returns the percentage of one core that each node has used since an earlier sample.
func (u usage) cpuSince(before usage) (percent []float64) {
	for i := range u.cpu {
		percent = append(percent, 100*(u.cpu[i]-before.cpu[i])/u.at.Sub(before.at).Seconds())
	}
	return percent
}

// idleCPU lets the nodes settle, and returns the percentage of one core that each then uses.
func (c *cluster) idleCPU() []float64 {
	time.Sleep(5 * time.Second)
	before := c.processUsage()
	time.Sleep(20 * time.Second)
	return c.processUsage().cpuSince(before)
}

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}
