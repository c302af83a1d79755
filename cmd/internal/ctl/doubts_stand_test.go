//go:build integration

package ctl_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"log/slog"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/mail"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/page"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node/notices"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/test/servers"
)

// stand is the real API, web UI and mail sender over a state that holds one job, which the test describes.
// It has no scheduler, so the job stays as it is.
type stand struct {
	api.Leader // The surfaces call none of the embedded methods.
	api.Jobs
	api.Control

	t       *testing.T
	machine *fsm.Machine
	index   uint64
	sealer  *keyring.Sealer
	dir     string
	url     string
	smtp    *servers.Mail
}

// standMembers is a cluster of one node. Its value is the leader's ID, or "".
type standMembers string

func (m standMembers) Leader() string                            { return string(m) }
func (standMembers) Machines(context.Context) []client.Machine   { return nil }
func (standMembers) RemoveMachine(context.Context, string) error { return nil }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newStand(t *testing.T, j *fsm.Job, leader string) *stand {
	t.Helper()
	s := &stand{t: t, machine: fsm.NewMachine(), dir: t.TempDir(), smtp: servers.StartGoSMTP(t)}
	s.sealer = must(must(keyring.NewKeyFile(filepath.Join(s.dir, "key"))).Sealer())
	for level := 1; level <= fsm.MaxLevel; level++ {
		s.apply(fsm.RaiseLevel{Level: level})
	}
	s.apply(fsm.SubmitJob{ID: j.ID, Nonce: j.Nonce, Kind: j.Type, Spec: j.Spec, At: 1})
	s.machine.Read(func(state *fsm.State) { *state.Job(j.ID) = *j }) // Nothing else reads the state yet.

	log := slog.New(slog.DiscardHandler)
	server := api.New(api.Config{
		Node: "node", Token: must(client.LocalToken(s.dir)), State: s.machine, Leader: s, Jobs: s, Control: s,
		Members: standMembers(leader), Logger: log, Sealer: s.sealer,
	})
	t.Cleanup(server.Close)
	ui := httptest.NewServer(must(page.New(page.Config{
		API: server.Handler(), Redeem: server.Redeem, Sealer: s.sealer, Logger: log,
	})))
	t.Cleanup(ui.Close)
	s.url = ui.URL
	return s
}

func (s *stand) apply(cmd fsm.Command) {
	s.t.Helper()
	s.index++
	if r := s.machine.Apply(s.index, must(fsm.EncodeAt(s.machine.Level(), cmd))).(fsm.Result); r.Err != nil {
		s.t.Fatalf("Apply(%T) = %v, want no error", cmd, r.Err)
	}
}

func (s *stand) Status(id string) (st scheduler.Status, ok bool) {
	s.machine.Read(func(state *fsm.State) { st.Job = state.Job(id) })
	if st.Job != nil {
		st.Counts, st.ListingDone = st.Job.Counts, true
	}
	return st, st.Job != nil
}

func (s *stand) Held(string) map[uint64]scheduler.HeldWork { return nil }
func (s *stand) Ready(context.Context) error               { return nil }
func (s *stand) Description(j *fsm.Job) (any, error)       { return j.Spec, nil }

func (s *stand) Errors(context.Context, *fsm.Job, string, int) (*client.ErrorList, error) {
	return &client.ErrorList{}, nil
}

// ctl returns the output of a command.
func (s *stand) ctl(args ...string) string {
	s.t.Helper()
	out, _ := treetest.NewBench(s.t).Run(exitcode.OK, append([]string{"ctl", "--addr", s.url, "--token-file", s.tokenFile()}, args...)...)
	return out
}

func (s *stand) tokenFile() string { return client.LocalTokenFile(s.dir) }

// webPage returns a job's page in a language.
func (s *stand) webPage(id, lang string) string {
	s.t.Helper()
	form := url.Values{"token": {string(bytes.TrimSpace(must(os.ReadFile(s.tokenFile()))))}, "back": {"/jobs/" + id}}
	r := must(http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url+"/session", strings.NewReader(form.Encode())))
	r.Header = http.Header{
		"Accept": {"text/html"}, "Accept-Language": {lang}, "Origin": {s.url},
		"Content-Type": {"application/x-www-form-urlencoded"},
	}
	response := must((&http.Client{Jar: must(cookiejar.New(nil))}).Do(r))
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		s.t.Fatalf("the page of job %s has the status %s, want 200", id, response.Status)
	}
	return html.UnescapeString(string(must(io.ReadAll(response.Body))))
}

// email sends a notification about a job in a language, and returns the text that arrives.
func (s *stand) email(j *fsm.Job, kind notify.Kind, lang string) string {
	s.t.Helper()
	password := s.sealer.Seal([]byte(s.smtp.Password), settings.Binding(settings.MailPassword))
	s.apply(fsm.SetSettings{Settings: map[string]string{
		settings.MailFrom: "b@test.local", settings.MailTo: "ops@test.local", settings.MailLanguage: lang,
		settings.MailHost: "localhost", settings.MailPort: fmt.Sprint(s.smtp.StartTLS), settings.MailSecurity: "starttls",
		settings.MailCA: string(must(os.ReadFile(s.smtp.CAFile))), settings.MailUser: s.smtp.User,
		settings.MailPassword: fsm.SealedSetting(password),
	}})
	sender := notices.NewSender(&cluster.Dir{Path: s.dir}, s.machine, s.sealer, &peers.Names{}, slog.New(slog.DiscardHandler))
	sender.Status = s.Status
	n := &fsm.Notice{
		Kind: string(kind), At: time.Now().UnixNano(), Job: j.ID, Nonce: j.Nonce, State: j.State, Pass: j.Pass, Counts: j.Counts,
	}
	if err := sender.Notify(s.t.Context(), client.MailReceiver+"ops@test.local", []*fsm.Notice{n}); err != nil {
		s.t.Fatalf("Notify() = %v, want no error", err)
	}
	kept := s.smtp.Kept(s.t)
	m := must(mail.ReadMessage(bytes.NewReader(kept[len(kept)-1].Message)))
	return plainText(m.Header.Get("Content-Type"), "", m.Body)
}

// plainText returns the first part of a message, which is its plain text.
func plainText(contentType, encoding string, body io.Reader) string {
	if _, params, _ := mime.ParseMediaType(contentType); params["boundary"] != "" {
		part := must(multipart.NewReader(body, params["boundary"]).NextPart())
		return plainText(part.Header.Get("Content-Type"), part.Header.Get("Content-Transfer-Encoding"), part)
	}
	if encoding == "base64" {
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	return string(must(io.ReadAll(body)))
}

func (standMembers) Halt() *client.Halt { return nil }

func (standMembers) States() map[string]string { return nil }

func (standMembers) VoterHealth() map[string]bool { return nil }
