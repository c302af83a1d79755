package transfer

// KeptLedger is a Ledger that is told of the parts which earlier owners sent, so that progress can count them. It commits nothing.
type KeptLedger interface {
	Ledger
	// Kept adds bytes of an object in flight that need not be sent again. They are taken back, by a negative n, when its upload ends.
	Kept(n int64)
}

// noteKept tells that part i stays as an earlier owner sent it, and costs no more time.
func (m *multipart) noteKept(i int) {
	if l, ok := m.taskLedger().(KeptLedger); ok && m.task.Kind != Parts { // a share ends before its object does, and progress would fall back
		_, length := m.plan.span(i)
		m.kept.Add(length)
		l.Kept(length)
	}
}

// forgetKept takes back what noteKept told.
func (m *multipart) forgetKept() {
	if l, ok := m.taskLedger().(KeptLedger); ok {
		l.Kept(-m.kept.Swap(0))
	}
}

// taskLedger is the ledger that the task was given.
func (m *multipart) taskLedger() Ledger {
	if l, ok := m.ledger.(uploadLedger); ok {
		return l.SharingLedger
	}
	return m.ledger
}
