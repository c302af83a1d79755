//go:build integration

package localcmd_test

import (
	"context"
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestListAtURLChangesMidPass: a pass that stopped half way does not end well by a list that has other keys now.
func TestListAtURLChangesMidPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	list := (&treetest.Node{Bench: b}).List("d/1\nd/2")
	args := []string{"import", b.Src, b.Dst, "--concurrency", "1", "--set", "filter.keys_from=file://" + list}
	b.Put = func(context.Context, string) error {
		return &store.Error{Op: "put", Class: store.Full, Err: errors.New("no space left on device")}
	}
	_, errs := b.Run(exitcode.Fatal, args...)
	output.Contains(t, "stderr", errs, "is paused: ", "no space left on device")
	b.Put = nil
	treetest.Rewrite(t, list, "d/1\nd/2\nd/3\n")
	_, errs = b.Run(exitcode.Fatal, args...)
	output.Contains(t, "stderr", errs, "the list has changed since pass 1 started", "--restart")
	if d := b.Document(exitcode.OK, append(args, "--restart")...); d.Objects.Copied+d.Objects.Skipped != 3 {
		t.Errorf("object counts after --restart = %+v, want 3 copied or skipped", d.Objects)
	}
	treetest.Rewrite(t, list, "d/1\nd/2\nd/3\nd/4\n")
	if d := b.Document(exitcode.OK, args...); d.Pass != 2 || d.Objects.Copied != 1 {
		t.Errorf("the next pass: %+v", d)
	}
}
