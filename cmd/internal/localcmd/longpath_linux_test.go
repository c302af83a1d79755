//go:build integration

package localcmd_test

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestOverlongLastPathFailsAlone(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Write("a", "content")
	root, err := os.OpenRoot(b.Src)
	mustSucceed(t, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("x", 200)+"/", 21)
	mustSucceed(t, root.MkdirAll(deep, 0o755), root.WriteFile(deep+"f", nil, 0o644))
	b.Run(exitcode.Failed, "copy", b.Src, b.Dst)
	if got, err := os.ReadFile(b.Dst + "/a"); string(got) != "content" {
		t.Errorf("the copy of the other file is %q, %v, want its content", got, err)
	}
}
