package page

import (
	"html"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// settingsTab is the form for the settings, as one administrator has it open.
type settingsTab struct {
	b *browser
	answerOf
}

func openSettings(b *browser) settingsTab { return settingsTab{b, b.get("/settings/edit")} }

var settingControls = []*regexp.Regexp{
	regexp.MustCompile(`<input[^>]* name="([^"]+)" value="([^"]*)"`),
	regexp.MustCompile(`<textarea[^>]* name="([^"]+)"[^>]*>\n([^<]*)`),
	regexp.MustCompile(`<select[^>]* name="([^"]+)"(?:.*value="([^"]*)" selected)?`),
}

// fields returns the values that a browser would post.
func (s settingsTab) fields() url.Values {
	form := url.Values{}
	for _, control := range settingControls {
		for _, m := range control.FindAllStringSubmatch(s.text, -1) {
			form.Set(m[1], strings.ReplaceAll(html.UnescapeString(m[2]), "\n", "\r\n"))
		}
	}
	return form
}

// save posts the form. pairs alternates the names and values of the fields that the user types in.
func (s settingsTab) save(pairs ...string) settingsTab {
	s.b.t.Helper()
	form := s.fields()
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	next := settingsTab{s.b, s.b.post("/settings/edit", form)}
	if strings.Contains(next.text, "hunter2") {
		s.b.t.Errorf("saving %q returned a page with a secret", pairs)
	}
	return next
}

func (s settingsTab) wantSaved() {
	s.b.t.Helper()
	if !strings.Contains(s.text, "Settings saved.") {
		s.b.t.Fatalf("saving = %s with the marks %q, want it saved", s.Status, s.marks())
	}
}

// marks returns the error beside each marked field.
func (s settingsTab) marks() map[string]string {
	marks := map[string]string{}
	for _, m := range regexp.MustCompile(`id="about-([^"]+)"><p class="error"><bdi>([^<]*)`).FindAllStringSubmatch(s.text, -1) {
		marks[m[1]] = html.UnescapeString(m[2])
	}
	return marks
}

// wantMarks checks that exactly the given fields are marked. pairs alternates fields and parts of errors.
func (s settingsTab) wantMarks(status int, pairs ...string) settingsTab {
	s.b.t.Helper()
	marks, invalid := s.marks(), strings.Count(s.text, `aria-invalid="true"`)
	if s.StatusCode != status || invalid != len(pairs)/2 || strings.Count(s.text, " autofocus") != 1 {
		s.b.t.Errorf("saving = %s with the marks %q, want %d with %q and one focus", s.Status, marks, status, pairs)
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(marks[pair[0]], pair[1]) {
			s.b.t.Errorf("the error of %s = %q, want %q", pair[0], marks[pair[0]], pair[1])
		}
	}
	return s
}

func (s settingsTab) wantInput(field, want string) {
	s.b.t.Helper()
	if got := s.fields().Get(field); got != want {
		s.b.t.Errorf("field %s = %q, want %q", field, got, want)
	}
}

// wantSettings checks all stored settings, with their secrets opened.
func (s *stand) wantSettings(want map[string]string) {
	s.t.Helper()
	var got map[string]string
	s.machine.Read(func(state *fsm.State) { got = maps.Clone(state.Settings()) })
	for name, value := range got {
		if settings.IsSecret(name) {
			got[name], _ = settings.Open(s.page.cfg.Sealer, name, value) // The comparison fails too.
		}
	}
	if !maps.Equal(got, want) {
		s.t.Errorf("settings = %q, want %q", got, want)
	}
}

func twoAdmins(t *testing.T) (ann, bob *browser) {
	ann = signedInAs(t, fsm.Admin)
	return ann, ann.browser().in(ann.token("bob", fsm.Admin, 0))
}

func TestSavingKeepsAnotherAdminsChanges(t *testing.T) {
	ann, bob := twoAdmins(t)
	openSettings(ann).save("set:mail.from", "b@test.local", "set:mail.password", "hunter2", "set:memory", "1GiB").wantSaved()
	form := openSettings(ann)
	form.save().expect(t, http.StatusOK, "No changes were made.")
	openSettings(bob).save("set:mail.to", "bob@test.local", "set:memory", "", "set:log.level", "debug").wantSaved()
	// The form is shown again in between, and must not take Bob's changes for Ann's edits.
	form = form.save("set:max-worker-num", "many", "set:log.level", "debug").wantMarks(http.StatusBadRequest, "set:max-worker-num", "an integer")
	form.wantInput("set:mail.to", "bob@test.local")
	form.save("set:max-worker-num", " 4 ").wantSaved()
	ann.wantSettings(map[string]string{
		"mail.from": "b@test.local", "mail.password": "hunter2", "mail.to": "bob@test.local", "log.level": "debug", "max-worker-num": "4",
	})
}

func TestEditsOfTheSameSettingConflict(t *testing.T) {
	ann, bob := twoAdmins(t)
	openSettings(ann).save("set:mail.password", "hunter2", "set:task_stall", "1m").wantSaved()
	form := openSettings(ann)
	openSettings(bob).save("set:memory", "2GiB", "set:mail.password", "hunter2-bob", "set:task_stall", "", "added", "endpoint.nas.url=s3://bob").wantSaved()
	form = form.save("set:memory", "1GiB", "set:mail.password", "hunter2-ann", "set:task_stall", "2m", "added", "endpoint.nas.url=s3://ann").
		wantMarks(http.StatusConflict, "set:memory", "to: 2GiB", "set:mail.password", "has set", "set:task_stall", "has cleared", "added", "s3://bob")
	ann.wantSettings(map[string]string{"memory": "2GiB", "mail.password": "hunter2-bob", "endpoint.nas.url": "s3://bob"})
	form.save().wantSaved()
	ann.wantSettings(map[string]string{"memory": "1GiB", "mail.password": "hunter2-ann", "task_stall": "2m", "endpoint.nas.url": "s3://ann"})

	form = openSettings(ann)
	openSettings(bob).save("set:endpoint.nas.url", "").wantSaved()
	form = form.save("set:endpoint.nas.requests", "5").wantMarks(http.StatusBadRequest, "added", "nas is not defined")
	form.wantInput("added", "endpoint.nas.requests=5")
}

func TestPasswordGoesOnlyToTheServerInTheForm(t *testing.T) {
	ann, bob := twoAdmins(t)
	openSettings(ann).save("set:mail.host", "old.test", "set:mail.password", "hunter2").wantSaved()
	form := openSettings(ann)
	openSettings(bob).save("set:mail.host", "new.test").wantMarks(http.StatusBadRequest, "set:mail.password", "enter this secret again").
		save("set:mail.password", "***hunter2-new").wantSaved()
	ann.wantSettings(map[string]string{"mail.host": "new.test", "mail.password": "hunter2-new"})
	form.save("set:mail.password", "hunter2-old").wantMarks(http.StatusConflict, "set:mail.host", "new.test", "set:mail.password", "has set")
	openSettings(ann).save("set:mail.password", "").wantSaved()
	ann.wantSettings(map[string]string{"mail.host": "new.test"})
}

func TestInvalidSettingKeepsAllInput(t *testing.T) {
	b := signedInAs(t, fsm.Admin)
	const added = "webhook.chat.kind=slack\r\nwebhook.chat.ulr=https://chat.test/hunter2\r\nendpoint.nas.url=s3://nas"
	form := openSettings(b).save("set:memory", "lots", "set:mail.host", "mail.test:587", "set:mail.password", " hunter2", "set:allow_move", "on", "added", added).
		wantMarks(http.StatusBadRequest, "set:memory", "a size", "set:mail.host", "the port goes in mail.port", "added", `did you mean "webhook.chat.url"`)
	b.wantSettings(nil)
	form.wantInput("set:memory", "lots")
	form.wantInput("set:mail.host", "mail.test:587")
	kept := form.fields().Get("added")
	form = form.save("set:memory", "1GiB", "set:mail.host", "mail.test", "added", kept+"\r\nnonsense").wantMarks(http.StatusBadRequest, "added", "ulr")
	kept = strings.Replace(kept, "ulr", "url", 1)
	form = form.save("added", kept+"\r\nnonsense").wantMarks(http.StatusBadRequest, "added", "NAME=VALUE")
	form.save("added", kept).wantSaved()
	b.wantSettings(map[string]string{
		"memory": "1GiB", "mail.host": "mail.test", "mail.password": " hunter2", "allow_move": "on",
		"webhook.chat.kind": "slack", "webhook.chat.url": "https://chat.test/hunter2", "endpoint.nas.url": "s3://nas",
	})
	openSettings(b).save("set:webhook.chat.url", "ftp://hunter2").wantMarks(http.StatusBadRequest, "set:webhook.chat.url", "webhook chat")
}

func TestExampleOfAddedSettingsIsValid(t *testing.T) {
	form := openSettings(signedInAs(t, fsm.Admin))
	form.save("added", strings.Join(regexp.MustCompile(`endpoint\.nas\.\w+=[^<]+`).FindAllString(form.text, -1), "\n")).wantSaved()
}

func TestMailTestNeedsASenderAndARecipient(t *testing.T) {
	b := signedInAs(t, fsm.Admin)
	form := openSettings(b).save("do", "test", "set:memory", "lots").
		wantMarks(http.StatusBadRequest, "set:mail.from", "Enter a sender", "set:mail.to", "Enter a recipient")
	form = form.save("do", "test", "set:mail.from", "a@test.local", "set:mail.to", "b@test.local")
	form.expect(t, http.StatusBadRequest, "notifications are not available")
	form.wantInput("set:memory", "lots")
	b.post("/settings", url.Values{"to": {"ann@example.com"}}).expect(t, http.StatusBadRequest, "notifications are not available")
	b.wantSettings(nil)
}
