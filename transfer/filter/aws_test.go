package filter

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
)

func TestHeavyBracketsWithoutAnEnd(t *testing.T) {
	began := time.Now()
	if _, err := AWS([]string{"exclude " + strings.Repeat("[", 750_000)}, ""); err != nil {
		t.Fatal(err)
	}
	figure.AtMost(t, "compiling 750,000 brackets", time.Since(began), time.Second)
	if l, _ := AWS([]string{"exclude [ab][[*"}, ""); l.Reason("a[[x") == "" {
		t.Error("[ab][[* selects a[[x, want it excluded")
	}
}
