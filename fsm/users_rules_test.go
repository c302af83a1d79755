package fsm

import "testing"

// carryUsers makes j a migration of a whole server with its users.
func (s *scene) carryUsers() {
	s.spec(`{"migration":{"users":true}}`)
	s.job.Buckets = &Buckets{}
}

func TestUsersKeepAnAttemptOpen(t *testing.T) {
	type result struct {
		awaits, next bool
		problem      string
	}
	given := func(s *scene) {
		s.carryUsers()
		s.attempt()
	}
	record := func(u Users) func(*scene) { return func(s *scene) { s.job.Users = &u } }
	call := func(s *scene) result { return result{s.job.awaitsUsers(), s.job.UsersAreNext(), s.job.UsersProblem()} }
	checkRule(t, given, call, []ruleCase[result]{
		{"no record", nil, result{true, true, ""}},
		{"installed", record(Users{Attempt: 95, Installed: true, Ever: true}), result{}},
		{"installed by another attempt", record(Users{Attempt: 94, Installed: true, Ever: true}), result{true, true, ""}},
		{"a problem", record(Users{Attempt: 95, Problem: "p"}), result{true, true, "p"}},
		{"another attempt's problem", record(Users{Attempt: 94, Problem: "p"}), result{true, true, ""}},
		{"the check is due", func(s *scene) { s.spec(`{"migration":{"users":true,"check":"sums"}}`) }, result{awaits: true}},
		{"no attempt", func(s *scene) { s.job.Attempt = nil }, result{}},
		{"not requested", (*scene).migrate, result{}},
		{"one bucket", func(s *scene) { s.job.Buckets = nil }, result{}},
	})
}

func TestUsersAtTheSwitch(t *testing.T) {
	type result struct {
		verified int
		blocks   bool
	}
	given := func(s *scene) {
		s.watch()
		s.carryUsers()
		s.job.Users, s.job.Watch.Cutover = &Users{Ever: true, Keys: 3}, Cutover{Stage: CutoverReady, Ready: 220}
	}
	call := func(s *scene) result { return result{s.job.VerifiedKeys(), s.job.UsersProblem() != ""} }
	checkRule(t, given, call, []ruleCase[result]{
		{"installed", nil, result{3, false}},
		{"only surveyed", func(s *scene) { s.job.Users.Ever = false }, result{0, true}},
		{"no record", func(s *scene) { s.job.Users = nil }, result{0, true}},
		{"no record, not watching", func(s *scene) { s.job.Users, s.job.Limits.Watch.Source = nil, "" }, result{}},
		{"not ready", (*scene).drain, result{}},
		{"no record, not ready", func(s *scene) { s.job.Users, s.job.Watch.Cutover = nil, Cutover{} }, result{}},
		{"turned off", (*scene).migrate, result{}},
	})
}

func TestSurveyUsers(t *testing.T) {
	type result struct {
		attempt          int64
		installed, ever  bool
		pending, created string
		keys             int
	}
	var found *Users
	given := func(s *scene) {
		s.carryUsers()
		s.attempt()
		s.job.Users = &Users{Attempt: 95, Installed: true, Ever: true, Pending: []byte("p"), Created: []byte("c"), Keys: 1}
		found = &Users{Keys: 2}
	}
	call := func(s *scene) result {
		s.job.surveyUsers(found)
		u := s.job.Users
		return result{u.Attempt, u.Installed, u.Ever, string(u.Pending), string(u.Created), u.Keys}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"the same attempt", nil, result{95, true, true, "p", "c", 2}},
		{"a new attempt", func(s *scene) { s.job.Attempt.Began = 96 }, result{96, false, true, "p", "c", 2}},
		{"no attempt", func(s *scene) { s.job.Attempt = nil }, result{0, false, true, "p", "c", 2}},
		{"the first survey", func(s *scene) { s.job.Users = nil }, result{attempt: 95, keys: 2}},
		{"no survey", func(*scene) { found = nil }, result{95, true, true, "p", "c", 1}},
	})
}

func TestWhichInstallationsAreStored(t *testing.T) {
	type result struct {
		err      error
		ever     bool
		baseline string
	}
	var c SetUsers
	given := func(s *scene) {
		s.carryUsers()
		s.attempt()
		s.job.Users, c = &Users{Baseline: []byte("b")}, SetUsers{Users: Users{Attempt: 95, Installed: true}}
	}
	call := func(s *scene) result {
		if err := s.setUsers(s.job, c); err != nil {
			return result{err: err}
		}
		return result{nil, s.stored().Users.Ever, string(s.stored().Users.Baseline)}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"a success", nil, result{nil, true, "b"}},
		{"without a survey", func(s *scene) { s.job.Users = nil }, result{nil, true, ""}},
		{"a failure", func(*scene) { c.Users.Installed = false }, result{nil, false, "b"}},
		{"a failure after a success", func(s *scene) { c.Users.Installed, s.job.Users.Ever = false, true }, result{nil, true, "b"}},
		{"another attempt", func(*scene) { c.Users.Attempt = 94 }, result{err: ErrOutdated}},
		{"edited meanwhile", func(s *scene) { s.job.Revision = 40 }, result{err: ErrOutdated}},
		{"already installed", func(s *scene) { s.job.Users = &c.Users }, result{err: ErrOutdated}},
	})
}
