//go:build integration

package cluster_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

// retype replaces the text in the named field.
func (u *pageUser) retype(name, value string) {
	u.t.Helper()
	field := fmt.Sprintf("[name=%q]", name)
	u.reach(field)
	u.read(field, "e.select()", nil)
	u.check(u.Type(value))
}

// TestMailIsMendedAtAFollower goes from a wrong port to a delivered notification in the web UI.
func TestMailIsMendedAtAFollower(t *testing.T) {
	parallel(t)
	mail, u, c := servers.StartGoSMTP(t), newPageUser(t, false), startCluster(t, 2)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	u.check(err)
	defer silent.Close()
	_, followers := c.leader(t)
	at := followers[0]
	c.sendBy(t, mail, "ops@test.local", "mail.host=127.0.0.1", "mail.port=1", "notify.severity=")
	source := t.TempDir()
	u.check(os.WriteFile(filepath.Join(source, "a"), []byte("content"), 0o600))
	at.must(t, "ctl", "add", source, t.TempDir(), "--id", "waited", "--yes")
	at.awaitStatus(t, "nothing is listening") // An idle overview refreshes only every 20 seconds.
	u.signIn(at)
	u.says("nothing is listening at 127.0.0.1:1")

	u.follow("#undelivered a", `#group-email a[href^="/settings/edit"]`)
	u.retype("set:mail.host", "localhost")
	u.retype("set:mail.port", strconv.Itoa(silent.Addr().(*net.TCPAddr).Port))
	u.follow("#test")
	u.until("the password is asked for", `document.activeElement.matches('[name="set:mail.password"][aria-invalid]')`)
	u.retype("set:mail.password", mail.Password)
	u.follow("#test")
	u.says("the mail server did not respond")
	u.retype("set:mail.port", strconv.Itoa(mail.StartTLS))
	u.follow("#test")
	u.says("Test email sent.")
	u.until("the result has the focus", "document.activeElement.id === 'tested'")
	u.audit("settings-tested")
	if status := string(at.must(t, "ctl", "status")); !strings.Contains(status, "nothing is listening") {
		t.Errorf("ctl status after a test of unsaved settings = %s, want the alarm of the saved ones", status)
	}

	u.reach(`[name="set:mail.port"]`)
	u.check(u.Key("Enter", false))
	u.says("Settings saved.")
	u.follow(`nav [href="/"]`)
	u.until("the alarm has ended", "!document.getElementById('undelivered')")
	eventually(t, "the notification is delivered", func() bool { return len(about(t, mail, "job-done", "waited")) == 1 })
}
