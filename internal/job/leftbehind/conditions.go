package leftbehind

import (
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// conditionEntries returns the entries for the conditional writes that the destination's server lacks.
// A finding in any bucket holds for all.
func conditionEntries(buckets []Facts) (list []client.Leftover) {
	for code, factOf := range map[string]func(fsm.Conditions) fsm.Fact{
		codeIfNoneMatch: func(c fsm.Conditions) fsm.Fact { return c.Create },
		codeIfMatch:     func(c fsm.Conditions) fsm.Fact { return c.Replace },
	} {
		found := func(fact fsm.Fact) bool {
			return slices.ContainsFunc(buckets, func(f Facts) bool { return factOf(f.Conditions) == fact })
		}
		switch {
		case found(fsm.FactUnsupported):
			list = append(list, client.Leftover{Code: code, Cause: CauseUnsupported})
		case found(fsm.FactUnknown) && !found(fsm.FactSet):
			list = append(list, client.Leftover{Code: code, Cause: CauseUnknown})
		}
	}
	return list
}
