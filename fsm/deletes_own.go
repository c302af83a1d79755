package fsm

import "fmt"

// The limits on deletions stop a job that has the wrong source or destination. An object that the job
// itself copied from its source is no sign of that. With the default limits, a migration's own unchanged
// copies therefore count only toward wider ones. Below level 5, no object is counted as such a copy.

// The default values of delete.max and delete.max_share.
const (
	DefaultDeleteMax     = 1000
	DefaultDeletePercent = 1
)

// The wide limits stop only a deletion of more than WideDeleteAllowance objects that is also more than
// WideDeletePercent of the baseline.
const (
	WideDeleteAllowance = 1000
	WideDeletePercent   = 50
)

// deletionCount is a number of deletions.
type deletionCount struct {
	all int64
	own int64 // those among all that delete the job's own unchanged copies
}

func (n deletionCount) plus(m deletionCount) deletionCount {
	return deletionCount{n.all + m.all, n.own + m.own}
}

func (n deletionCount) others() int64 { return n.all - n.own }

// AreDefault reports whether Max, Percent and Allowance have their default values.
func (l DeleteLimits) AreDefault() bool {
	return l.Max == DefaultDeleteMax && l.Percent == DefaultDeletePercent && l.Allowance == 0
}

// exemptsOwnCopies reports whether the limits are the defaults, and the user has not chosen them.
func (l DeleteLimits) exemptsOwnCopies() bool {
	return l.Apply && l.AreDefault() && !l.Strict
}

// exceedsWideLimits reports whether n deletions are too many even for the job's own copies.
func exceedsWideLimits(n, baseline int64) bool {
	return n > WideDeleteAllowance && float64(n)*100 > WideDeletePercent*float64(baseline)
}

// exceededWith describes the limit that the deletions in more would exceed, or returns "". The function
// ordinary applies the job's limits to numbers of recent and further deletions. The text is stored in
// Job.Reason and must not change.
func (b DeleteBudget) exceededWith(more deletionCount, ordinary func(recent, more int64) string) string {
	total := b.recent.plus(more)
	switch {
	case total.own == 0 || !b.limits.exemptsOwnCopies():
		return ordinary(b.recent.all, more.all)
	case exceedsWideLimits(total.all, b.baseline):
		return fmt.Sprintf("%d deletions would exceed both %d objects and %d%% of the destination, which needs a higher delete.max",
			total.all, WideDeleteAllowance, WideDeletePercent)
	case more.others() == 0:
		return ""
	}
	if why := ordinary(b.recent.others(), more.others()); why != "" {
		return "apart from the job's own copies, " + why
	}
	return ""
}
