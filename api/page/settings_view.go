package page

import (
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// settingsView is the data for the Settings page.
type settingsView struct {
	Groups        []settingGroup[labeledSetting]
	Receivers     []client.NoticeReceiver
	Rules, Lively bool
	client.Freshness
}

func readSettingsView(p *Page, r *http.Request, who *visitor) (any, error) {
	var all client.SettingList
	if err := p.get(r, who, "/v1/settings", &all); err != nil {
		return nil, err
	}
	var notices client.NoticeStatus
	if err := p.get(r, who, "/v1/notices", &notices); err != nil {
		return nil, err
	}
	return &settingsView{
		Groups: groupSettings(all.Settings), Receivers: notices.Receivers, Rules: who.Rules(), Freshness: all.Freshness,
	}, nil
}

// ProblemsOf returns the failing recipients whose settings are in the given group.
func (d *settingsView) ProblemsOf(group string) (failing []client.NoticeReceiver) {
	prefix, hasReceivers := map[string]string{"email": client.MailReceiver, "alerts": client.WebhookReceiver}[group]
	if !hasReceivers {
		return nil
	}
	for _, r := range d.Receivers {
		if r.Problem != "" && strings.HasPrefix(r.Name, prefix) {
			failing = append(failing, r)
		}
	}
	return failing
}

// testSavedMail sends a test email with the saved settings, to one address or to all recipients.
func testSavedMail(p *Page, r *http.Request, who *visitor) (*notice, error) {
	return p.sendTestMail(r, who, client.NoticeTest{To: strings.TrimSpace(r.PostForm.Get("to"))})
}

// sendTestMail runs a test, and describes its result for each recipient.
func (p *Page) sendTestMail(r *http.Request, who *visitor, test client.NoticeTest) (*notice, error) {
	var done client.NoticeTests
	if _, err := p.call(r, who, http.MethodPost, "/v1/notices/test", nil, test, &done); err != nil {
		return nil, err
	}
	lang := languageOf(r)
	note := &notice{Text: translate(lang, "Test email sent.")}
	for _, one := range done.Results {
		line := translate(lang, "Accepted for %s by %s.", strings.TrimPrefix(one.Name, client.MailReceiver), one.Server)
		if !one.OK {
			note.Bad, note.Text = true, translate(lang, "The test email could not be delivered.")
			line = TranslateMessage(lang, one.Problem)
		}
		note.More = append(note.More, escapeUnprintable(line))
	}
	return note, nil
}
