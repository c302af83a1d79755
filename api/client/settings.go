package client

import (
	"context"
	"net/http"
	"time"
)

// Setting is one cluster setting.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`  // The effective value, or *** for a secret that is set.
	Origin  string `json:"origin"` // One of default, set or guessed (derived from mail.from).
	Meaning string `json:"meaning"`
	// For a secret that is set, a text that changes whenever the secret is stored again.
	Revision string `json:"revision,omitempty"`
}

// SettingList is the response to GET /v1/settings.
type SettingList struct {
	Settings []Setting `json:"settings"`
	// FeatureLevel is the cluster's feature level. It is raised once all nodes have been upgraded.
	FeatureLevel int `json:"feature_level,omitempty"`
	Freshness
}

// SettingChange is the body of PUT /v1/settings. An empty value resets a setting to its default.
type SettingChange struct {
	Settings map[string]string `json:"settings"`
}

// Settings returns the cluster settings.
func (c *Client) Settings(ctx context.Context) (*SettingList, error) {
	return get[SettingList](ctx, c, "/v1/settings")
}

// Set changes cluster settings. An empty value resets a setting to its default.
func (c *Client) Set(ctx context.Context, settings map[string]string) (*SettingList, error) {
	return send[SettingList](ctx, c, http.MethodPut, "/v1/settings", SettingChange{settings})
}

// NoticeStatus is the response to GET /v1/notices. It describes the notification settings and
// queue.
type NoticeStatus struct {
	// The email, webhook and notification settings, with secrets masked.
	Settings []Setting `json:"settings"`
	// The cluster's recipients, and any job recipients whose last delivery failed.
	Receivers []NoticeReceiver `json:"receivers"`
	Waiting   int              `json:"waiting"` // Number of notifications not yet delivered to all recipients.
	Dropped   uint64           `json:"dropped"` // Number of notifications dropped because the queue was full.
	Freshness
}

// Prefixes of recipient names.
const (
	MailReceiver    = "mail:"
	WebhookReceiver = "webhook:"
)

// NoticeReceiver is a recipient of notifications.
type NoticeReceiver struct {
	Name string `json:"name"` // Either mail:ADDRESS or webhook:NAME.
	// Whether it receives the cluster's notifications, rather than only those of a job.
	Cluster bool   `json:"cluster"`
	Problem string `json:"problem,omitempty"` // Why the last delivery failed.
	// ProblemAt is the time of that failure.
	ProblemAt *time.Time `json:"problem_at,omitempty"`
}

// NoticeTest is the body of POST /v1/notices/test. If To and Webhook are empty, the test is
// sent to all of the cluster's email recipients.
type NoticeTest struct {
	To      string `json:"to,omitempty"`      // An email address.
	Webhook string `json:"webhook,omitempty"` // The name of a webhook.
	// A change that applies only to this test. The rules of PUT /v1/settings apply to it.
	Unsaved *SettingChange `json:"unsaved,omitempty"`
}

// NoticeTests is the response to POST /v1/notices/test.
type NoticeTests struct {
	Results []NoticeTested `json:"results"`
	Freshness
}

// NoticeTested is the result of one test notification.
type NoticeTested struct {
	Name    string `json:"name"` // Either mail:ADDRESS or webhook:NAME.
	Server  string `json:"server,omitempty"`
	OK      bool   `json:"ok"`
	Problem string `json:"problem,omitempty"` // The delivery error, with advice on how to fix it.
}

// Notices returns the notification settings, recipients and queue length.
func (c *Client) Notices(ctx context.Context) (*NoticeStatus, error) {
	return get[NoticeStatus](ctx, c, "/v1/notices")
}

// TestNotices sends test notifications.
func (c *Client) TestNotices(ctx context.Context, test NoticeTest) (*NoticeTests, error) {
	return send[NoticeTests](ctx, c, http.MethodPost, "/v1/notices/test", test)
}
