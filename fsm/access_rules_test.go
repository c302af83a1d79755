package fsm

import "testing"

func TestWhichTokensBelongToAJob(t *testing.T) {
	type result struct {
		err error
		job string
	}
	var c PutToken
	given := func(s *scene) {
		c = testToken(1)
		c.Role, c.Job, c.Nonce, s.job.Nonce = EventSender, "j", testNonce, testNonce
	}
	call := func(s *scene) result {
		if err := s.putToken(c); err != nil {
			return result{err: sentinel(err)}
		}
		return result{job: s.Token(c.ID).Job}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"a sender of events", nil, result{job: "j"}},
		{"a ranked role", func(*scene) { c.Role = Admin }, result{err: ErrInvalid}},
		{"an unknown job", func(*scene) { c.Job = "x" }, result{err: ErrNoJob}},
		{"an earlier job of that name", func(*scene) { c.Nonce = nil }, result{err: ErrNoJob}},
	})
}

func TestWhichTokenCommandIsARepeat(t *testing.T) {
	var c PutToken
	first, other := testToken(1), testToken(2)
	stored := &Token{ID: first.ID, Name: first.Name, Role: first.Role, Hash: first.Hash}
	checkRule(t, func(*scene) { c = first }, func(*scene) bool { return c.isRepeatOf(stored) }, []ruleCase[bool]{
		{"identical", nil, true},
		{"another ID", func(*scene) { c.ID = other.ID }, false},
		{"another name", func(*scene) { c.Name = other.Name }, false},
		{"another role", func(*scene) { c.Role = Admin }, false},
		{"another secret", func(*scene) { c.Hash = other.Hash }, false},
	})
}

// A command whose event is in the history is acknowledged, but not applied.
func TestWhichEventIsInTheHistory(t *testing.T) {
	var e Event
	given := func(s *scene) { e, s.history = testEvent(), []Event{testEvent()} }
	checkRule(t, given, func(s *scene) bool { return s.inHistory(&e) }, []ruleCase[bool]{
		{"resent", nil, true},
		{"another request", func(*scene) { e.Request = "other" }, false},
		{"another verb", func(*scene) { e.Verb = "other" }, false},
		{"another target", func(*scene) { e.Target = "other" }, false},
		{"no request IDs", func(s *scene) { e.Request, s.history[0].Request = "", "" }, false},
	})
}
