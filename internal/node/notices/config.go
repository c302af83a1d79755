package notices

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Defaults for the notification settings.
const (
	defaultErrorShare = 0.05
	defaultNodeDead   = 30 * time.Second
	defaultNoLeader   = time.Minute
)

// config holds the parsed notification settings of the cluster. It is immutable.
type config struct {
	values map[string]string // the raw settings that it was parsed from

	mailer  *notify.Mailer // nil if email is not configured
	mailErr error          // the error in the email settings, if any
	to      []string
	hooks   map[string]*webhook

	language string
	severity notify.Severity
	// reportDone is set if no severity is configured, in which case succeeded jobs are reported
	// too.
	reportDone bool
	digest     time.Duration
	noLeader   time.Duration
}

// webhook holds a configured webhook and the error in its settings, if any.
type webhook struct {
	hook *notify.Webhook
	err  error
}

var errNoSender = errors.New("mail.from is not set, so email cannot be sent")

// parseConfig parses the settings. An invalid setting does not affect the others.
func parseConfig(values map[string]string, sealer api.Sealer, now func() time.Time) *config {
	p := &config{
		values: values, hooks: map[string]*webhook{}, language: "en", severity: notify.Warning,
		noLeader: durationSetting(values, settings.NotifyNoLeader, defaultNoLeader),
		digest:   durationSetting(values, settings.NotifyDigest, 0),
	}
	if v := values[settings.MailLanguage]; v != "" {
		p.language = v
	}
	if s, err := notify.ParseSeverity(values[settings.NotifySeverity]); err == nil {
		p.severity = s
	} else {
		p.reportDone = true
	}
	if to := values[settings.MailTo]; to != "" {
		p.to, _ = settings.MailAddresses(to) // The setting was validated before it was stored.
	}
	p.mailer, p.mailErr = mailerOf(values, sealer, now)
	for setting := range values {
		if name, field, ok := settings.WebhookOf(setting); ok && field == settings.WebhookURL {
			p.hooks[name] = parseWebhook(name, values, sealer, now)
		}
	}
	return p
}

// errorShareOf returns the failure ratio that triggers an alert, or 0 if that alert is disabled.
func errorShareOf(values map[string]string) float64 {
	if share, err := settings.ParseShare(values[settings.NotifyErrorShare]); err == nil {
		return share
	}
	return defaultErrorShare
}

func durationSetting(values map[string]string, name string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(values[name]); err == nil && d > 0 {
		return d
	}
	return fallback
}

func mailerOf(values map[string]string, sealer api.Sealer, now func() time.Time) (*notify.Mailer, error) {
	if values[settings.MailFrom] == "" {
		return nil, errNoSender
	}
	at, err := notify.GuessMailHost(values[settings.MailFrom])
	if host := values[settings.MailHost]; host != "" {
		at.Host = host
		if at.Port == 0 {
			at.Port, at.Security = 587, notify.SecurityStartTLS
		}
	} else if err != nil {
		return nil, err
	}
	if port, err := strconv.Atoi(values[settings.MailPort]); err == nil {
		at.Port = port
	}
	if s, err := notify.ParseSecurity(values[settings.MailSecurity]); err == nil {
		at.Security = s
	}
	m := &notify.Mailer{Host: at.Host, Port: at.Port, Security: at.Security, User: values[settings.MailUser], From: values[settings.MailFrom], Now: now}
	if pem := values[settings.MailCA]; pem != "" {
		m.Roots = x509.NewCertPool()
		if !m.Roots.AppendCertsFromPEM([]byte(pem)) {
			return m, errors.New("mail.ca_file contains no certificate")
		}
	}
	if values[settings.MailOAuthClientID] != "" {
		m.OAuth, err = oauthOf(values, sealer)
		return m, err
	}
	m.Password, err = settings.Open(sealer, settings.MailPassword, values[settings.MailPassword])
	return m, err
}

func oauthOf(values map[string]string, sealer api.Sealer) (*notify.OAuth, error) {
	secret, secretErr := settings.Open(sealer, settings.MailOAuthClientSecret, values[settings.MailOAuthClientSecret])
	refresh, refreshErr := settings.Open(sealer, settings.MailOAuthRefreshToken, values[settings.MailOAuthRefreshToken])
	return &notify.OAuth{
		ClientID: values[settings.MailOAuthClientID], ClientSecret: secret, RefreshToken: refresh,
		Tenant: values[settings.MailOAuthTenant], TokenURL: values[settings.MailOAuthTokenURL], Scope: values[settings.MailOAuthScope],
		CA: values[settings.MailCA], Refuse: wire.IsMetadata,
	}, errors.Join(secretErr, refreshErr)
}

func parseWebhook(name string, values map[string]string, sealer api.Sealer, now func() time.Time) *webhook {
	open := func(field string) (string, error) {
		setting := settings.WebhookSetting(name, field)
		return settings.Open(sealer, setting, values[setting])
	}
	url, err := open(settings.WebhookURL)
	secret, serr := open(settings.WebhookSecret)
	h := settings.NewWebhook(name, url, values)
	h.Refuse = wire.IsMetadata
	h.Secret, h.Now = secret, now
	return &webhook{h, errors.Join(err, serr)}
}

// hasUnopenedSecret reports whether a secret could not be decrypted. That may succeed after the
// keys change.
func (p *config) hasUnopenedSecret() bool {
	for _, h := range p.hooks {
		if h.err != nil {
			return true
		}
	}
	return p.mailErr != nil && p.mailer != nil
}

// wants reports whether notifications of the given kind are sent to the cluster-wide recipients.
func (p *config) wants(k notify.Kind) bool {
	return notify.SeverityOf(k) >= p.severity || p.reportDone && (k == notify.JobDone || k == notify.Cutover)
}

// receivers returns the names of the cluster-wide recipients.
func (p *config) receivers() (names []string) {
	if p.mailer != nil {
		for _, a := range p.to {
			names = append(names, client.MailReceiver+a)
		}
	}
	for name := range p.hooks {
		names = append(names, client.WebhookReceiver+name)
	}
	return names
}

// isReceiver reports whether a recipient is cluster-wide.
func (p *config) isReceiver(name string) bool { return slices.Contains(p.receivers(), name) }

// configCache caches the parsed settings until they change.
type configCache struct {
	machine *fsm.Machine
	sealer  api.Sealer
	node    string
	now     func() time.Time
	saved   *savedSettings // nil if the settings are read only from the state

	mu   sync.Mutex
	last *config
}

// currentConfig returns the current notification settings.
func (p *configCache) currentConfig() *config {
	values := p.saved.current(p.machine).Values
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last == nil || p.last.hasUnopenedSecret() || !maps.Equal(values, p.last.values) {
		p.last = parseConfig(values, p.sealer, p.now)
	}
	return p.last
}

// settingsFile is the name of the file in the data directory that holds a copy of the settings.
const settingsFile = "notify.json"

// settingValues are the parts of the replicated state that a node needs to send a message. Secrets
// are sealed, as they are in the state.
type settingValues struct {
	Index     uint64            `json:"index"` // Raft index of the state that the values were taken from
	ClusterID string            `json:"cluster_id"`
	Values    map[string]string `json:"settings"`
}

func settingsOf(machine *fsm.Machine) settingValues {
	var current settingValues
	machine.Read(func(s *fsm.State) { current = settingValues{s.Index(), s.ClusterID(), maps.Clone(s.Settings())} })
	maps.DeleteFunc(current.Values, func(name, _ string) bool {
		group, _, _ := strings.Cut(name, ".")
		return group != "mail" && group != "webhook" && group != "notify"
	})
	return current
}

// savedSettings keeps a copy of the notification settings on disk. A node that restarts without
// a quorum cannot replay its log, and needs the copy to report that the cluster has no leader.
type savedSettings struct {
	path string
	last atomic.Pointer[settingValues] // never nil
}

// loadSettings reads the saved settings from a data directory. A damaged file is ignored, and the
// next update replaces it.
func loadSettings(dir string, logger *slog.Logger) *savedSettings {
	saved := &savedSettings{path: filepath.Join(dir, settingsFile)}
	var loaded settingValues
	text, err := os.ReadFile(saved.path)
	if err == nil {
		err = json.Unmarshal(text, &loaded)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("ignoring the saved notification settings", "file", saved.path, "error", err)
		loaded = settingValues{}
	}
	saved.last.Store(&loaded)
	return saved
}

// current returns the settings in the state, or the copy if the state is older. A nil receiver has no copy.
func (s *savedSettings) current(machine *fsm.Machine) settingValues {
	live := settingsOf(machine)
	if s == nil {
		return live
	}
	last := s.last.Load()
	if last.Index > live.Index && (live.ClusterID == "" || live.ClusterID == last.ClusterID) {
		return *last
	}
	return live
}

// update saves the settings if they have changed.
func (s *savedSettings) update(machine *fsm.Machine) error {
	current := s.current(machine)
	if maps.Equal(current.Values, s.last.Load().Values) {
		return nil
	}
	text, err := json.Marshal(current)
	if err != nil {
		return err
	}
	if err := cluster.WriteFile(s.path, text); err != nil {
		return err
	}
	s.last.Store(&current)
	return nil
}
