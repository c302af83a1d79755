package page

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// machineList is the data for the Nodes page.
type machineList struct {
	client.Freshness
	Rows            []machineRow
	Invitations     []client.Invitation // the open ones; only for admins
	Leader          string
	Operates, Rules bool
	Lively          bool
	NoState         bool // this node does not know which tasks the nodes hold

	Alive          int // includes draining nodes
	Members        int // excludes the nodes that have left
	BytesPerSecond float64
	// The counts of voters are zero if this node does not know the voters.
	Voters, HealthyVoters, Tolerance int
}

type machineRow struct {
	client.Machine
	Called string
	Leads  bool
	Look   string
	Gone   bool // the node is down and can be removed
	Live   bool // the node has just responded, so its figures are current
	client.MachineActivity
}

// jobTasks is the number of tasks that a node holds for one job.
type jobTasks struct {
	Job   string
	Tasks int
}

func readMachines(p *Page, r *http.Request, who *visitor) (any, error) {
	var all client.Machines
	if err := p.get(r, who, "/v1/machines", &all); err != nil {
		return nil, err
	}
	slices.SortFunc(all.Nodes, func(a, b client.Machine) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	d := &machineList{Freshness: all.Freshness, Members: countMembers(all.Nodes), NoState: all.StateUnavailable}
	if !all.Stale { // Every action needs a leader.
		d.Operates, d.Rules = who.Operates(), who.Rules()
	}
	if d.Rules {
		var err error
		if d.Invitations, err = p.openInvitations(r, who); err != nil {
			return nil, err
		}
	}
	// Without a leader, this node's list of voters may be outdated.
	if all.FailureTolerance != nil && all.Halt == nil {
		d.Voters, d.HealthyVoters, d.Tolerance = all.Voters, all.HealthyVoters, *all.FailureTolerance
	}
	for _, m := range all.Nodes {
		live := m.State == client.Alive || m.State == client.Draining
		if live {
			d.Alive++
			d.BytesPerSecond += m.BytesPerSecond
		}
		row := machineRow{Machine: m, Called: displayName(all.Nodes, m), Leads: m.ID == all.Leader, Live: live,
			Look: machineStyle(m), Gone: m.State == client.Dead || m.State == client.Stopped}
		if row.Leads {
			d.Leader = row.Called
		}
		d.Lively = d.Lively || m.Busy > 0
		if m.Activity != nil {
			row.MachineActivity = *m.Activity
		}
		if all.Stale { // The leases in the state have expired.
			row.Jobs = nil
		}
		d.Rows = append(d.Rows, row)
	}
	return d, nil
}

// countMembers returns the number of nodes that have not left the cluster.
func countMembers(all []client.Machine) (n int) {
	for _, m := range all {
		if m.State != client.Left {
			n++
		}
	}
	return n
}

// tasksByJob counts tasks by job.
func tasksByJob(tasks []client.HeldTask) (all []jobTasks) {
	counts := map[string]int{}
	for _, t := range tasks {
		counts[t.Job]++
	}
	for _, job := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, jobTasks{job, counts[job]})
	}
	return all
}

// displayName returns a node's name, its short ID if it has no name, or both if the name is not
// unique.
func displayName(all []client.Machine, m client.Machine) string {
	id := m.ID[:min(8, len(m.ID))]
	if m.Name == "" {
		return id
	}
	if slices.ContainsFunc(all, func(o client.Machine) bool { return o.Name == m.Name && o.ID != m.ID }) {
		return m.Name + " (" + id + ")"
	}
	return m.Name
}

// isAtFault reports whether a node blocks a job, cannot be reached, or has died unexpectedly.
func isAtFault(m client.Machine) bool {
	died := m.State == client.Dead && !m.Temporary
	return died || len(m.BlockedJobs()) > 0 || m.BlockedPorts != ""
}

func machineStyle(m client.Machine) string {
	if isAtFault(m) {
		return jobstatus.ToneFailed
	}
	switch m.State {
	case client.Alive:
		return jobstatus.ToneDone
	case client.Suspect:
		return jobstatus.ToneHeld
	case client.Draining:
		return jobstatus.TonePaused
	}
	return jobstatus.ToneIdle
}

// eventList is the data for the History page, newest event first.
type eventList struct {
	client.Freshness
	Events []client.Event
	Lively bool
}

const maxEvents = 200

func readHistory(p *Page, r *http.Request, who *visitor) (any, error) {
	d := &eventList{}
	for after := uint64(0); ; {
		var page client.History
		if err := p.get(r, who, "/v1/history?after="+strconv.FormatUint(after, 10), &page); err != nil {
			return nil, err
		}
		d.Events, d.Freshness = append(d.Events, page.Events...), page.Freshness
		if after = page.Next; after == 0 {
			break
		}
	}
	slices.Reverse(d.Events)
	d.Events = d.Events[:min(maxEvents, len(d.Events))]
	return d, nil
}

// settingList is the data for the Settings page. Email settings are shown in a form, and the rest
// are read-only.
type settingList struct {
	Mail          []mailField
	Receivers     []client.NoticeReceiver
	Rest          []client.Setting
	Rules, Lively bool
	client.Freshness
}

// Groups returns the settings that are not in the email form.
func (d *settingList) Groups() []settingGroup[labeledSetting] { return groupSettings(d.Rest) }

// mailField is one field of the email settings form.
type mailField struct {
	client.Setting
	Label, Value, Hint string
	Choices            []string
	Secret             bool
}

func mailFields() []mailField {
	return []mailField{
		{Setting: client.Setting{Name: settings.MailFrom}, Label: "Sender"},
		{Setting: client.Setting{Name: settings.MailTo}, Label: "Recipients"},
		{Setting: client.Setting{Name: settings.MailHost}, Label: "SMTP server"},
		{Setting: client.Setting{Name: settings.MailPort}, Label: "Port"},
		{Setting: client.Setting{Name: settings.MailSecurity}, Label: "Encryption", Choices: []string{"", "starttls", "tls", "none"}},
		{Setting: client.Setting{Name: settings.MailUser}, Label: "User"},
		{Setting: client.Setting{Name: settings.MailPassword}, Label: "Password", Secret: true},
		{Setting: client.Setting{Name: settings.MailLanguage}, Label: "Notification language", Choices: []string{"", "en", "zh"}},
		{Setting: client.Setting{Name: settings.NotifySeverity}, Label: "Minimum severity", Choices: []string{"", "info", "warning", "critical"}},
	}
}

func readSettings(p *Page, r *http.Request, who *visitor) (any, error) {
	var all client.SettingList
	if err := p.get(r, who, "/v1/settings", &all); err != nil {
		return nil, err
	}
	var notices client.NoticeStatus
	if err := p.get(r, who, "/v1/notices", &notices); err != nil {
		return nil, err
	}
	d := &settingList{Mail: mailFields(), Receivers: notices.Receivers, Rules: who.Rules(), Freshness: all.Freshness}
	for _, s := range all.Settings {
		i := slices.IndexFunc(d.Mail, func(f mailField) bool { return f.Name == s.Name })
		if i < 0 {
			d.Rest = append(d.Rest, s)
			continue
		}
		f := &d.Mail[i]
		f.Setting = s
		switch {
		case f.Secret && s.Origin == "set":
			f.Hint = "unchanged"
		case s.Origin == "set":
			f.Value = s.Value
		default:
			f.Hint = s.Value
		}
	}
	return d, nil
}

// changeSettings saves the changed email settings, or sends a test email.
func changeSettings(p *Page, r *http.Request, who *visitor) (*notice, error) {
	if r.PostForm.Get("do") == "test" {
		return testMail(p, r, who)
	}
	var all client.SettingList
	if err := p.get(r, who, "/v1/settings", &all); err != nil {
		return nil, err
	}
	change := client.SettingChange{Settings: map[string]string{}}
	for _, f := range mailFields() {
		value := strings.TrimSpace(r.PostForm.Get(f.Name))
		i := slices.IndexFunc(all.Settings, func(s client.Setting) bool { return s.Name == f.Name })
		switch {
		case !r.PostForm.Has(f.Name) || i < 0 || f.Secret && value == "":
		case value == "" && all.Settings[i].Origin != "set":
		case value != all.Settings[i].Value || all.Settings[i].Origin != "set":
			change.Settings[f.Name] = value
		}
	}
	if len(change.Settings) == 0 {
		return &notice{Text: "same"}, nil
	}
	_, err := p.call(r, who, http.MethodPut, "/v1/settings", nil, change, nil)
	return &notice{Text: "settings"}, err
}

// testMail sends a test email to one address or to all recipients, and reports the results.
func testMail(p *Page, r *http.Request, who *visitor) (*notice, error) {
	var done client.NoticeTests
	if _, err := p.call(r, who, http.MethodPost, "/v1/notices/test", nil, client.NoticeTest{To: strings.TrimSpace(r.PostForm.Get("to"))}, &done); err != nil {
		return nil, err
	}
	lang := languageOf(r)
	note := &notice{Text: translate(lang, "Test email sent.")}
	for _, one := range done.Results {
		line := one.Name + ": OK"
		if !one.OK {
			note.Bad, note.Text = true, translate(lang, "The test email could not be delivered.")
			line = one.Name + ": " + TranslateMessage(lang, one.Problem)
		}
		note.More = append(note.More, escapeUnprintable(line))
	}
	return note, nil
}
