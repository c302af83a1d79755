package ctl

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// plan estimates a job from this machine, within the cluster's bandwidth limit.
func (a *app) plan(ctx context.Context, f *clientFlags, j *conf.Job) (Plan, error) {
	var list *client.SettingList
	err := a.withClient(ctx, f, func(ctx context.Context, c *client.Client) (err error) {
		list, err = c.Settings(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	limit := ""
	for _, s := range list.Settings {
		if s.Name == fsm.SettingBandwidth {
			limit = s.Value
		}
	}
	return a.local.Plan(ctx, a.Env, j, limit)
}
