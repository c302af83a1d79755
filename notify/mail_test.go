package notify

import (
	"fmt"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func render(t *testing.T, lang string, notices ...Notice) *Message {
	t.Helper()
	r, err := NewRenderer(Cluster{Name: "test", Nodes: 3}, lang)
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.Render(notices)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// TestMailServersRepeatNoPassword: a server may name the line that it refuses.
func TestMailServersRepeatNoPassword(t *testing.T) {
	m := &Mailer{User: "ann", Password: "hunter2"}
	for _, said := range []string{"hunter2", "AGFubgBodW50ZXIy", "aHVudGVyMg=="} {
		e := m.classify("ops@test.local", &textproto.Error{Code: 535, Msg: "cannot do " + said})
		if text := e.Error(); strings.Contains(text, said) || !strings.Contains(text, "cannot do ***") || e.Temporary || e.Hint == "" {
			t.Errorf("of %q it says: %s", said, text)
		}
	}
}

func TestGuessMailHost(t *testing.T) {
	for from, want := range map[string]string{
		"a@163.com": "smtp.163.com:465 tls", "A <a@QQ.com>": "smtp.qq.com:465 tls", "a@gmail.com": "smtp.gmail.com:587 starttls",
		"a@outlook.com": "smtp-mail.outlook.com:587 starttls", "a@126.com": "smtp.126.com:465 tls", "a@aliyun.com": "smtp.aliyun.com:465 tls",
		"ops@example.org": "smtp.example.org:587 starttls",
	} {
		h, err := GuessMailHost(from)
		if got := fmt.Sprintf("%s:%d %s", h.Host, h.Port, h.Security); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", from, got, err, want)
		}
	}
	for _, bad := range []string{"", "ops", "a@b@c", "a@[127.0.0.1]", "a@b.com\nx"} {
		if h, err := GuessMailHost(bad); err == nil {
			t.Errorf("GuessMailHost(%q) = %+v, want an error", bad, h)
		}
	}
}

// TestLook writes messages as they look in a reader into the folder that BRIGADE_LOOK names, for eyes.
func TestLook(t *testing.T) {
	dir := os.Getenv("BRIGADE_LOOK")
	if dir == "" {
		dir = t.TempDir()
	}
	for _, lang := range Languages() {
		m := render(t, lang, example(JobFailed, 1), example(NodeDead, 2))
		page := m.HTML
		for _, c := range m.Charts {
			if err := os.WriteFile(filepath.Join(dir, lang+"-"+c.Name+".png"), c.PNG, 0o600); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(page, "cid:"+c.Name) {
				t.Errorf("%s shows no chart %s", lang, c.Name)
			}
			page = strings.ReplaceAll(page, "cid:"+c.Name, lang+"-"+c.Name+".png")
		}
		if err := os.WriteFile(filepath.Join(dir, lang+".html"), []byte(page), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, lang+".txt"), []byte(m.Subject+"\n\n"+m.Text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
