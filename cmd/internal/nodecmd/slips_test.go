//go:build integration

package nodecmd_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestSlipsOverTheAPI: a node refuses the prefixes that ctl refuses, and takes those that ctl was told to take, also by the ctl of the first release.
func TestSlipsOverTheAPI(t *testing.T) {
	busy.Parallel(t)
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Env["BRIGADE_DATA"] = n.Dir + "/data"
	n.App.Stores["s3"] = store.Provider{
		Validate: func(store.Location) error { return nil },
		Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
			cfg.Location = store.Location{Scheme: "file", Path: filepath.Join(n.Dst, cfg.Location.Path)}
			return n.Open(ctx, cfg)
		},
	}
	n.Start()
	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	describe := func(url string) []byte {
		return fmt.Appendf(nil, "{id: new, source: {url: %q}, destination: {url: %q}}", n.Src, url)
	}
	for want, url := range map[string]string{
		"variable": "s3://bkt/${DATE}/", "ends with": "s3://bkt/x\r", "credentials": "s3://key:a/hush@bkt/",
	} {
		_, added := c.Submit(t.Context(), describe(url), nil)
		_, previewed := c.Preview(t.Context(), describe(url))
		for _, err := range []error{added, previewed} {
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
				t.Errorf("%s: %v, want %q", url, err, want)
			}
		}
	}
	if _, err := c.Preview(t.Context(), describe("s3://bkt/$DATE/")); err != nil {
		t.Errorf("%%24DATE as the first release sends it: %v", err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.Src, "s3://tenant:bkt/%24DATE/a%40b%26region=eu%2Cendpoint=x/", "--set", "id=new", "--exclude", "**")
	n.Run(exitcode.OK, "ctl", "edit", "new", "--set", "retries=1")
	stored, revision, err := c.Description(t.Context(), "new")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Edit(t.Context(), "new", revision, describe("s3://bkt/${DAY}/")); err == nil || !strings.Contains(err.Error(), "variable") {
		t.Errorf("another destination: %v", err)
	}
	if _, err := c.Edit(t.Context(), "new", revision, stored); err != nil {
		t.Errorf("the description as the node shows it: %v", err)
	}
}
