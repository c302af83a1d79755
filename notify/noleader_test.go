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
		{nil, "What to do: check the voters' machines", "处理办法：检查各投票节点"},
		{&MissingNodes{1, three, false}, "What to do: start one of a, b, c\n", "处理办法：启动 a、b、c 中的任意 1 个\n"},
		{&MissingNodes{2, three, false}, "What to do: start 2 of a, b, c\n", "处理办法：启动 a、b、c 中的任意 2 个\n"},
		{&MissingNodes{3, three, false}, "What to do: start a, b, c\n", "处理办法：启动 a、b、c\n"},
		{&MissingNodes{1, three, true}, "c, beginning with the node that", "1 个，先启动最后停止的节点\n"},
		{&MissingNodes{4, three, false}, "raft recover", "raft recover"},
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
