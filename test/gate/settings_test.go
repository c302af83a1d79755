//go:build integration && nightly && linux

package gate

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
)

func TestLifecycleChangedBeforeHold(t *testing.T) {
	r := newTrial(t, scenario{users: true, faults: faults{"before hold": func(r *trial) {
		must(t, account.New(r.oldServer).SetSetting(t.Context(), bucket, account.Lifecycle, 1))
	}, "before switch": func(r *trial) {
		rules, err := account.New(r.newServer).ReadSetting(t.Context(), bucket, account.Lifecycle)
		if rules == "" {
			t.Errorf("the destination has no lifecycle rules at the switch (%v), want the source's", err)
		}
	}}})
	r.verify()
}
