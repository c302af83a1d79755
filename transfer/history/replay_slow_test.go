//go:build integration

package history

import (
	"regexp"
	"strings"
	"testing"
)

// allHistories returns every history of two contents and markers with at most n entries.
func allHistories(n int) []string {
	all := []string{""}
	for i := 0; len(all[i]) < n; i++ {
		all = append(all, all[i]+"a", all[i]+"b", all[i]+"-")
	}
	return all
}

func TestOneReplayFinishesAnyHistory(t *testing.T) {
	// current returns the content that a history serves.
	current := func(h string) string { return strings.Trim(h[max(len(h)-1, 0):], "-") }
	for _, src := range allHistories(3)[1:] {
		for _, dst := range allHistories(4) {
			m := newModel(src, dst)
			m.hides, m.dst.old = true, len(dst)/2
			run := func(verify bool) (string, error) {
				m.verify = verify
				err := m.replay(t.Context(), ignore)
				return string(m.dst.entries), err
			}
			_, found := run(true)
			got, err := run(false)
			inOrder := regexp.MustCompile(strings.Join(strings.Split(strings.ReplaceAll(src, "-", ""), ""), ".*"))
			if err != nil || !strings.HasPrefix(got, dst) || current(got) != current(src) || !inOrder.MatchString(got) {
				t.Fatalf("replay of %q onto %q left %q and returned %v", src, dst, got, err)
			}
			if needed := current(dst) != current(src) || strings.Trim(got[len(dst):], "-") != ""; needed && found == nil || got == dst && found != nil {
				t.Fatalf("check of %q against %q = %v, but the replay left %q", src, dst, found, got)
			}
			for _, verify := range []bool{true, false} {
				if again, err := run(verify); again != got || err != nil {
					t.Fatalf("after %q onto %q gave %q, a replay with verify=%t left %q and returned %v", src, dst, got, verify, again, err)
				}
			}
		}
	}
}
