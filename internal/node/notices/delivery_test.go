package notices

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

const opsMail = "mail:ops@test.local"

// mailSender returns a Sender whose mail server is at a local port, and a function that changes a setting.
func mailSender(t *testing.T, port int) (s *Sender, set func(name, value string)) {
	s = &Sender{
		configCache: configCache{machine: fsm.NewMachine(), sealer: testSealer(t), node: "node", now: time.Now},
		problems:    map[string]deliveryProblem{},
	}
	var index uint64
	set = func(name, value string) {
		sealed, err := settings.Seal(s.sealer, nil, map[string]string{name: value})
		entry, encodeErr := fsm.Encode(fsm.SetSettings{Settings: sealed})
		index++
		if err := errors.Join(err, encodeErr, s.machine.Apply(index, entry).(fsm.Result).Err); err != nil {
			t.Fatal(err)
		}
	}
	for name, value := range map[string]string{
		"mail.from": "b@test.local", "mail.to": "ops@test.local", "mail.host": "127.0.0.1", "mail.port": strconv.Itoa(port), "mail.password": "old",
	} {
		set(name, value)
	}
	return s, set
}

func TestAlarmEndsWithTheSettingsThatCausedIt(t *testing.T) {
	for _, test := range []struct {
		name, value string
		stays       bool
	}{
		{"mail.port", "2", false},
		{"mail.password", "new", false},
		{"mail.from", "", true}, // The recipients would silently get nothing.
		{"mail.to", "", false},
		{"mail.to", "other@test.local", false},
		{"mail.to", "ops@test.local,other@test.local", true},
		{"mail.password", "old", true},
		{"mail.language", "zh", true},
		{"webhook.chat.kind", "slack", true},
	} {
		s, set := mailSender(t, 1)
		s.recordResult(s.currentConfig(), opsMail, errors.New("refused"))
		set(test.name, test.value)
		status := &client.NoticeStatus{Settings: settings.List(s.currentConfig().values), Receivers: API{s}.Receivers()}
		if got := jobstatus.Undelivered(status, time.Now()); (len(got) > 0) != test.stays {
			t.Errorf("after %s=%s, Undelivered() = %+v, want an alarm: %v", test.name, test.value, got, test.stays)
		}
	}
}

func TestSuccessWithOldSettingsEndsNoAlarm(t *testing.T) {
	s, set := mailSender(t, 1)
	old := s.currentConfig()
	set("mail.port", "2")
	s.recordResult(s.currentConfig(), opsMail, errors.New("refused"))
	s.recordResult(old, opsMail, nil)
	if got := (API{s}).Receivers(); got[0].Problem != "refused" {
		t.Errorf("Receivers() = %+v, want the problem of the current settings", got)
	}
}

func TestOnlyATestOfAClusterRecipientRaisesAnAlarm(t *testing.T) {
	s, _ := mailSender(t, 1)
	API{s}.Test(t.Context(), []string{"mail:typo@test.local"})
	API{s}.TestUnsaved(t.Context(), s.currentConfig().values, []string{opsMail})
	if got := (API{s}).Receivers(); len(got) != 1 || got[0].Problem != "" {
		t.Errorf("Receivers() after tests of another address and of unsaved settings = %+v, want no problem", got)
	}
	API{s}.Test(t.Context(), []string{opsMail})
	if got := (API{s}).Receivers(); got[0].Problem == "" {
		t.Errorf("Receivers() after a failed test = %+v, want a problem", got)
	}
}
