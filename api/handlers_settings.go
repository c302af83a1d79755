package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
)

// settingHandlers serves the cluster settings and the notification status.
type settingHandlers struct {
	state    *localState
	proposer *proposer
	sealer   Sealer  // may be nil
	notices  Notices // may be nil
	log      *slog.Logger
}

func (h *settingHandlers) list(context.Context, *request) (*response, error) {
	d := &client.SettingList{}
	h.state.Read(func(state *fsm.State) { d.Settings, d.FeatureLevel = settings.List(state.Settings()), state.Level() })
	return &response{document: d}, nil
}

func (h *settingHandlers) change(ctx context.Context, in *request) (*response, error) {
	var change client.SettingChange
	if err := decode(in.body, &change); err != nil {
		return nil, err
	}
	sealed, err := h.seal(h.current(), change.Settings)
	if err != nil {
		return nil, err
	}
	if err := h.proposer.propose(ctx, in, "set", settingsTarget(change.Settings), fsm.SetSettings{Settings: sealed}); err != nil {
		return nil, err
	}
	h.log.Info("settings changed", "settings", settingsTarget(change.Settings), "by", in.caller)
	return h.list(ctx, in)
}

func (h *settingHandlers) current() (set map[string]string) {
	h.state.Read(func(state *fsm.State) { set = maps.Clone(state.Settings()) })
	return set
}

// seal validates a change to the settings in before, and returns it with its secrets sealed.
func (h *settingHandlers) seal(before, change map[string]string) (map[string]string, error) {
	if err := cmp.Or(settings.Check(change), settings.CheckEndpoints(before, change)); err != nil {
		return nil, invalidSetting(err)
	}
	sealed, err := settings.Seal(h.sealer, before, change)
	if err != nil {
		return nil, invalidSetting(err)
	}
	return sealed, nil
}

// invalidSetting returns the problem for a rejected change. It names the setting to correct.
func invalidSetting(err error) error {
	p := badRequest("%s", err)
	if invalid, ok := errors.AsType[fieldError](err); ok {
		p.Field = invalid.Field()
	}
	return p
}

// settingsTarget returns the names of the changed settings. It omits the values, which may be
// secrets.
func settingsTarget(change map[string]string) string {
	return strings.Join(slices.Sorted(maps.Keys(change)), " ")
}

// Notices sends notifications according to the cluster settings.
type Notices interface {
	// Receivers returns the cluster's recipients, and any others whose last delivery failed, sorted
	// by name.
	Receivers() []client.NoticeReceiver
	// Test immediately sends a test notification to each recipient and returns the results.
	Test(ctx context.Context, receivers []string) []client.NoticeTested
	// TestUnsaved is like Test, but uses the given settings, whose secrets are sealed. Its results do
	// not affect Receivers.
	TestUnsaved(ctx context.Context, set map[string]string, receivers []string) []client.NoticeTested
}

// noticeTestTimeout allows for slow mail servers and webhooks.
const noticeTestTimeout = 25 * time.Second

func (h *settingHandlers) showNotices(context.Context, *request) (*response, error) {
	d := &client.NoticeStatus{Settings: []client.Setting{}, Receivers: []client.NoticeReceiver{}}
	h.state.Read(func(state *fsm.State) {
		for _, one := range settings.List(state.Settings()) {
			if group, _, _ := strings.Cut(one.Name, "."); group == "mail" || group == "webhook" || group == "notify" {
				d.Settings = append(d.Settings, one)
			}
		}
		d.Waiting, d.Dropped = len(state.Notices()), state.NoticesDropped()
	})
	if h.notices != nil {
		d.Receivers = append(d.Receivers, h.notices.Receivers()...)
	}
	return &response{document: d}, nil
}

func (h *settingHandlers) testNotices(ctx context.Context, in *request) (*response, error) {
	var wanted client.NoticeTest
	if err := decodeOptional(in.body, &wanted); err != nil {
		return nil, err
	}
	set := h.current()
	if wanted.Unsaved != nil {
		// The rules for saving also keep a test from sending a stored secret to another server.
		sealed, err := h.seal(set, wanted.Unsaved.Settings)
		if err != nil {
			return nil, err
		}
		set = settings.Apply(set, sealed)
	}
	receivers, err := h.testReceivers(set, wanted)
	if err != nil {
		return nil, badRequest("%s", err)
	}
	d := &client.NoticeTests{Results: []client.NoticeTested{}}
	if in.replay != nil {
		// The results of the original request are not stored, so a replay returns none.
		return &response{document: d}, nil
	}
	if err := h.proposer.propose(ctx, in, "notice-test", strings.Join(receivers, " "), nil); err != nil {
		return nil, err
	}
	switch {
	case in.replay != nil:
	case wanted.Unsaved != nil:
		h.log.Info("testing unsaved settings", "settings", settingsTarget(wanted.Unsaved.Settings), "by", in.caller)
		d.Results = append(d.Results, h.notices.TestUnsaved(ctx, set, receivers)...)
	default:
		d.Results = append(d.Results, h.notices.Test(ctx, receivers)...)
	}
	return &response{document: d}, nil
}

// testReceivers returns the recipients of a test notification under the settings in set.
func (h *settingHandlers) testReceivers(set map[string]string, wanted client.NoticeTest) (receivers []string, err error) {
	if h.notices == nil {
		return nil, fmt.Errorf("notifications are not available on this node")
	}
	switch {
	case wanted.To != "" && wanted.Webhook != "":
		return nil, fmt.Errorf("specify either an email address or a webhook, not both")
	case wanted.To != "":
		a, err := notify.ParseAddress(wanted.To)
		if err != nil || len(a.Address) > settings.MaxAddress {
			return nil, fmt.Errorf("%.100q is not a valid email address; expected a form such as ops@example.com", wanted.To)
		}
		return []string{client.MailReceiver + a.Address}, nil
	case wanted.Webhook != "":
		if set[settings.WebhookSetting(wanted.Webhook, settings.WebhookURL)] == "" {
			return nil, fmt.Errorf("webhook %.40q not found; set webhook.NAME.url first", wanted.Webhook)
		}
		return []string{client.WebhookReceiver + wanted.Webhook}, nil
	}
	to := set[settings.MailTo]
	if to == "" {
		return nil, fmt.Errorf("no recipient: specify an address or set mail.to")
	}
	all, err := settings.MailAddresses(to)
	for _, a := range all {
		receivers = append(receivers, client.MailReceiver+a)
	}
	return receivers, err
}
