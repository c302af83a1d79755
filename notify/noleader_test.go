package notify

import (
	"strings"
	"testing"
)

func TestNoLeaderNamesTheMissingNodes(t *testing.T) {
	three := []string{"a", "b", "c"}
	for _, test := range []struct {
		missing *MissingNodes
		en, zh  string
	}{
		{nil, "until a majority of the voters", "在多数投票节点恢复互通"},
		{&MissingNodes{1, three}, "Start one of a, b, c.", "请启动 a、b、c 中的任意 1 个。"},
		{&MissingNodes{2, three}, "Start 2 of a, b, c.", "请启动 a、b、c 中的任意 2 个。"},
		{&MissingNodes{3, three}, "Start a, b, c.", "请启动 a、b、c。"},
		{&MissingNodes{4, three}, "raft recover", "raft recover"},
	} {
		for lang, want := range map[string]string{"en": test.en, "zh": test.zh} {
			r, err := NewRenderer(Cluster{}, lang)
			if err != nil {
				t.Fatal(err)
			}
			m, err := r.Render([]Notice{{Kind: NoLeader, Missing: test.missing}})
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(m.Text, want) {
				t.Errorf("Render(%+v) = %s, want %q", test.missing, m.Text, want)
			}
		}
	}
}
