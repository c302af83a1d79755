//go:build integration

package ctl_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestCtlSetSecrets: a secret comes from a file or a variable, never from the command line, and shows nowhere.
func TestCtlSetSecrets(t *testing.T) {
	n := treetest.StartNode(t)
	file := filepath.Join(n.Dir, "secret")
	if err := os.WriteFile(file, []byte("hunter2-hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("BRIGADE_TEST_HOOK", "https://hooks.example.com/hunter2-hunter2")
	for _, args := range [][]string{
		{"mail.password=hunter2-hunter2"}, {"webhook.chat.url=https://hooks.example.com/hunter2-hunter2"}, {"webhook.chat.secret=hunter2-hunter2"},
	} {
		_, message := n.Run(exitcode.Usage, append([]string{"ctl", "set"}, args...)...)
		if strings.Contains(message, "hunter2") || !strings.Contains(message, "=env:NAME") || !strings.Contains(message, "=file:PATH") {
			t.Errorf("ctl set %v: stderr = %s, want hints for env:NAME and file:PATH, without the secret", args[0][:10], message)
		}
	}
	if _, message := n.Run(exitcode.Usage, "ctl", "set", "mail.password"); !strings.Contains(message, "cannot prompt without a terminal") {
		t.Errorf("without a terminal: %s", message)
	}
	if _, message := n.Run(exitcode.Usage, "ctl", "set", "mail.ca_file="+filepath.Join(n.Dir, "none.pem")); !strings.Contains(message, "mail.ca_file: open") {
		t.Errorf("a file that is not there: %s", message)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "set", "mail.password=file:"+file, "webhook.chat.url=env:BRIGADE_TEST_HOOK", "mail.from=b@163.com", "mail.to=ops@example.com")
	shown, _ := n.Run(exitcode.OK, "ctl", "status", "--mail")
	for _, text := range []string{out, shown} {
		if strings.Contains(text, "hunter2") || !strings.Contains(text, "smtp.163.com") || !strings.Contains(text, "guessed") {
			t.Errorf("output:\n%s\nwant smtp.163.com marked as guessed, and no password", text)
		}
	}
	output.Fits(t, "status --mail", shown)
	for _, words := range []string{"notifications: 0 queued, 0 dropped", "mail:ops@example.com", "webhook:chat"} {
		if !strings.Contains(shown, words) {
			t.Errorf("status --mail does not say %q:\n%s", words, shown)
		}
	}
	if strings.Contains(n.Log.String(), "hunter2") {
		t.Error("the node logs a secret")
	}
	out, _ = n.Run(exitcode.OK, "ctl", "set", "mail.password=")
	output.Contains(t, "a secret that is cleared", out, "mail.password is now not set (previously ***)")
}

// TestCtlSetOldSender: --msg_from of old scripts works, the wrong way round too, with a warning that does not show the password.
func TestCtlSetOldSender(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{
		{"--msg_from=old@126.com:hunter2-hunter2", "--msg_to=ops@example.com"}, {"--msg_to=old@126.com:hunter2-hunter2", "--msg_from=ops@example.com"},
	} {
		setsOldSender(t, flags)
	}
}

func setsOldSender(t *testing.T, flags []string) {
	t.Helper()
	n := treetest.StartNode(t)
	out, message := n.Run(exitcode.OK, append([]string{"ctl", "set", "--json"}, flags...)...)
	if !strings.Contains(message, "warning: the password in --msg_from") || strings.Contains(out+message, "hunter2") {
		t.Errorf("stderr = %q, want a warning about the password in --msg_from, and no password in either stream; stdout:\n%s",
			message, out)
	}
	var list client.SettingList
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, s := range list.Settings {
		got[s.Name] = s.Value
	}
	for name, want := range map[string]string{
		settings.MailFrom: "old@126.com", settings.MailUser: "old@126.com", settings.MailPassword: "***",
		settings.MailTo: "ops@example.com", settings.MailHost: "smtp.126.com", settings.MailPort: "465",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}
