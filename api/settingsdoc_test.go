package api

import (
	"os"
	"strings"
	"testing"
)

func TestEverySettingIsDocumented(t *testing.T) {
	t.Parallel()
	for _, language := range []string{".md", ".zh.md"} {
		var pages string
		for _, page := range []string{"cluster-reference", "notices"} {
			text, err := os.ReadFile("../docs/" + page + language)
			if err != nil {
				t.Fatal(err)
			}
			pages += string(text)
		}
		for _, k := range settingKinds() {
			if !strings.Contains(pages, "`"+k.name+"`") {
				t.Errorf("neither docs/cluster-reference%s nor docs/notices%[1]s mentions `%s`", language, k.name)
			}
		}
	}
}
