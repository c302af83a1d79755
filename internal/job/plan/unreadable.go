package plan

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer"
)

// Unreadable describes the entries of a job's list that the source does not deliver. Each fails alone.
type Unreadable struct {
	Amount
	First []client.KeyError `json:"first"` // at most maxExamples
}

func (u *Unreadable) add(k transfer.Preview) {
	u.Amount.add(k.Size)
	if len(u.First) < maxExamples {
		e := client.NewKeyError(k.Key, string(k.Unreadable.Class), k.Unreadable.Cause)
		e.URL = k.Unreadable.URL
		u.First = append(u.First, e)
	}
}
