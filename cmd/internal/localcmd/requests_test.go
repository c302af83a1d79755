//go:build integration

package localcmd_test

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
)

// counted is a bucket on a server that counts requests.
type counted struct {
	*memory.Bucket
	url                string
	list, read, others atomic.Int64
	seeks              atomic.Int64 // the lists that began after a key
}

func newCounted(t *testing.T, b *treetest.Bench, side string) *counted {
	t.Helper()
	s := fake.New(fake.Options{AccessKey: side, SecretKey: "secret"})
	c := &counted{Bucket: s.NewBucket("a-bucket")}
	at := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet && strings.Count(strings.TrimSuffix(r.URL.Path, "/"), "/") < 2:
			c.list.Add(1)
			if r.URL.Query().Has("start-after") {
				c.seeks.Add(1)
			}
		case r.Method == http.MethodGet:
			c.read.Add(1)
		default:
			c.others.Add(1)
		}
		s.ServeHTTP(w, r)
	}))
	t.Cleanup(at.Close)
	c.url = "oss://a-bucket/?region=cn-hangzhou&endpoint=" + url.QueryEscape(at.URL)
	b.App.Stores["oss"] = job.Providers()["oss"]
	b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = side, "secret"
	return c
}

func (c *counted) fill(t *testing.T, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		c.put(t, i, fmt.Sprint("object ", i), time.Hour)
	}
}

func (c *counted) put(t *testing.T, i int, text string, age time.Duration) {
	t.Helper()
	data := []byte(text)
	o := &memory.Object{Key: fmt.Sprintf("%06d", i), Data: data, ETag: fmt.Sprintf("%X", md5.Sum(data)), Type: "Normal", Modified: time.Now().Add(-age)}
	if err := c.Put(o, nil); err != nil {
		t.Fatal(err)
	}
}

func (c *counted) reset() (list, read, others int64) {
	c.seeks.Store(0)
	return c.list.Swap(0), c.read.Swap(0), c.others.Swap(0)
}

// TestHeavyPlanCountsRequests checks that a plan predicts the requests of the next run within 5%. The
// cases run one at a time, because a task that is starved of CPU time may repeat requests.
func TestHeavyPlanCountsRequests(t *testing.T) {
	for name, c := range map[string]struct {
		from, there, stale int // the destination has other content at its first stale keys
		set                string
	}{
		"a first pass": {from: 4000}, "half is there": {from: 4000, there: 2000}, "nothing to do": {from: 5000, there: 5000},
		"update":         {from: 400, there: 200, stale: 200, set: "update=true"},
		"backup":         {from: 200, there: 200, stale: 200, set: "backup_dir=.old"},
		"delete":         {from: 10, there: 200, set: "delete.mode=apply delete.max_share=100%"},
		"trash":          {from: 10, there: 200, set: "delete.mode=apply delete.max_share=100% delete.trash=.trash"},
		"deletes listed": {from: 10, there: 200, set: "delete.mode=plan delete.max_share=100%"},
	} {
		t.Run(name, func(t *testing.T) {
			b := treetest.NewBench(t)
			src, dst := newCounted(t, b, "SRC"), newCounted(t, b, "DST")
			src.fill(t, 0, c.from)
			dst.fill(t, c.stale, c.there)
			for i := range c.stale {
				dst.put(t, i, "old", 2*time.Hour)
			}
			args := []string{src.url, dst.url}
			for set := range strings.FieldsSeq(c.set) {
				args = append(args, "--set", set)
			}
			out, _ := b.Run(exitcode.OK, append([]string{"plan", "--json"}, args...)...)
			var plan plantext.Forecast
			if err := json.Unmarshal([]byte(out), &plan); err != nil {
				t.Fatal(err)
			}
			src.reset()
			dst.reset()
			b.Run(exitcode.OK, append([]string{"import", "--yes"}, args...)...)
			// Without keys to copy, a seek means that the listing was slow enough to be split.
			split := c.from == c.there && c.stale == 0 && src.seeks.Load() > 0
			l1, r1, o1 := src.reset()
			l2, r2, o2 := dst.reset()
			got, want := l1+r1+o1+l2+r2+o2, plan.Requests.List+plan.Requests.Read+plan.Requests.Write
			t.Logf("source: %d lists, %d reads, %d others; destination: %d lists, %d reads, %d others; plan: %+v", l1, r1, o1, l2, r2, o2, plan.Requests)
			if split { // No plan can predict the additional lists.
				got -= max(0, l1+l2-plan.Requests.List)
			}
			if diff := got - want; max(diff, -diff) > got/20+10 { // Opening the stores takes some too.
				t.Errorf("%d requests, and the plan tells %d", got, want)
			}
		})
	}
}
