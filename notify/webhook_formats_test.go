package notify

import (
	"fmt"
	"strings"
	"testing"
)

func TestServerTextStaysInItsCodeBlock(t *testing.T) {
	for _, text := range []string{"a ``` *b*", "````", "`", "\n```\n<at user_id=\"all\"> <!channel>"} {
		m := &Message{Subject: text, Text: text}
		_, _, slack, _ := slackRequest(&Webhook{}, m)
		for _, got := range []string{fmt.Sprint(slack), markdown(m)} {
			if strings.Count(got, "`") != 6 {
				t.Errorf("message for %q = %q, want no backticks but the two fences", text, got)
			}
		}
		if _, _, feishu, _ := feishuRequest(&Webhook{}, m); strings.Contains(fmt.Sprint(feishu, slack), "<") {
			t.Errorf("messages for %q = %q and %q, want no tags", text, feishu, slack)
		}
	}
}
