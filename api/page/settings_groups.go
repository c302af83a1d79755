package page

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// settingGroup is a set of related cluster settings.
type settingGroup[T any] struct {
	ID, Title string
	Settings  []T
}

// settingName pairs a setting's key with its label. NAME stands for an endpoint or webhook.
type settingName struct{ key, label string }

// settingNames returns the settings in the order in which they are shown. The last group collects
// the settings of later releases.
func settingNames() []settingGroup[settingName] {
	return []settingGroup[settingName]{
		{"limits", "Rate limits", []settingName{
			{"limit.bandwidth", "Cluster bandwidth"},
			{"limit.requests", "Cluster requests per second"},
			{"limit.node.bandwidth", "Bandwidth per node"},
			{"limit.node.requests", "Requests per second per node"},
			{"endpoint.NAME.url", "Endpoint address"},
			{"endpoint.NAME.bandwidth", "Endpoint bandwidth"},
			{"endpoint.NAME.requests", "Endpoint requests per second"},
		}},
		{"capacity", "Capacity", []settingName{
			{"max-master-num", "Jobs at a time"},
			{"max-worker-num", "Tasks per node"},
			{"memory", "Buffer memory per node"},
			{"task_stall", "Timeout for stalled tasks"},
			{"archived_every", "Check interval for archived objects"},
		}},
		{"safety", "Safety", []settingName{
			{"allow_move", "Allow moves"},
			{"allow_compliance_lock", "Allow compliance locks"},
		}},
		{"alerts", "Alerts and webhooks", []settingName{
			{"notify.severity", "Minimum severity"},
			{"notify.digest", "Digest interval"},
			{"notify.error_share", "Alert on failed objects"},
			{"notify.stalled", "Alert on a stalled job"},
			{"notify.node_dead", "Alert on an unreachable node"},
			{"notify.no_leader", "Alert on a missing leader"},
			{"webhook.NAME.url", "Webhook URL"},
			{"webhook.NAME.kind", "Webhook format"},
			{"webhook.NAME.secret", "Webhook signing secret"},
			{"webhook.NAME.private", "Webhook on a private network"},
		}},
		{"email", "Email", []settingName{
			{"mail.from", "Sender"},
			{"mail.to", "Recipients"},
			{"mail.host", "SMTP server"},
			{"mail.port", "Port"},
			{"mail.security", "Encryption"},
			{"mail.user", "User"},
			{"mail.password", "Password"},
			{"mail.language", "Notification language"},
		}},
		{"oauth", "Email certificates and OAuth", []settingName{
			{"mail.ca_file", "CA certificate"},
			{"mail.oauth.client_id", "Client ID"},
			{"mail.oauth.client_secret", "Client secret"},
			{"mail.oauth.tenant", "Tenant"},
			{"mail.oauth.refresh_token", "Refresh token"},
			{"mail.oauth.token_url", "Token URL"},
			{"mail.oauth.scope", "Scopes"},
		}},
		{"maintenance", "Maintenance", []settingName{
			{"log.level", "Log level"},
			{"max_level", "Highest feature level"},
		}},
	}
}

// labeledSetting is a setting with its readable name.
type labeledSetting struct {
	client.Setting
	Label string // empty for a setting of a later release
	Of    string // the name of its endpoint or webhook, if any
}

// groupSettings sorts settings into their groups, and omits empty groups.
func groupSettings(all []client.Setting) (groups []settingGroup[labeledSetting]) {
	rest, names := slices.Clone(all), settingNames()
	for i, named := range names {
		g := settingGroup[labeledSetting]{ID: named.ID, Title: named.Title}
		for _, name := range named.Settings {
			rest = slices.DeleteFunc(rest, func(s client.Setting) bool {
				of, ok := name.match(s.Name)
				if ok {
					g.Settings = append(g.Settings, labeledSetting{s, name.label, of})
				}
				return ok
			})
		}
		if i == len(names)-1 {
			for _, s := range rest {
				g.Settings = append(g.Settings, labeledSetting{Setting: s})
			}
		}
		slices.SortStableFunc(g.Settings, func(a, b labeledSetting) int { return strings.Compare(a.Of, b.Of) })
		if len(g.Settings) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// match reports whether key is this setting, and returns the part of key that NAME stands for.
func (n settingName) match(key string) (of string, ok bool) {
	prefix, suffix, named := strings.Cut(n.key, "NAME")
	if !named {
		return "", key == n.key
	}
	of, hasPrefix := strings.CutPrefix(key, prefix)
	of, hasSuffix := strings.CutSuffix(of, suffix)
	return of, hasPrefix && hasSuffix
}
