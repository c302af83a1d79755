package cli

import (
	"strings"
	"testing"
)

func TestExpandMaxDelete(t *testing.T) {
	for _, c := range []struct{ values, set, want string }{
		{"5", "", "delete.max=5 delete.max_share=100%"},
		{"0.5%", "", "delete.max_share=0.5% delete.max=9007199254740992"},
		{"unlimited", "", "delete.max=9007199254740992 delete.max_share=100%"},
		{"0", "", "delete.mode=plan"},
		{"5 20%", "", "delete.max=5 delete.max_share=20%"},
		{"unlimited", "delete.max=3", "delete.max=3 delete.max_share=100%"},
		{"", "", ""}, {"-1", "", ""}, {"0%", "", ""}, {"101%", "", ""}, {"all", "", ""}, {"9007199254740993", "", ""},
	} {
		f := JobFlags{maxDelete: strings.Split(c.values, " "), Set: strings.Fields(c.set)}
		err := f.ExpandMaxDelete()
		if got := strings.Join(f.Set, " "); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("ExpandMaxDelete() for %q gives %q, %v; want %q", c.values, got, err, c.want)
		}
	}
}

func TestAdvisedMaxDeleteReplacesBothLimits(t *testing.T) {
	e := Env{Args: strings.Fields("sync --max-delete 1 a --max-delete=1% b --set delete.max=1 --set=delete.max_share=1%")}
	const want = "this command:\n  brigade sync a b --max-delete 100"
	if got := e.CommandWith("--max-delete", "100"); got != want {
		t.Errorf("CommandWith() = %q, want %q", got, want)
	}
}
