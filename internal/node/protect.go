package node

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// protectNode denies jobs access to the node's own files. The user who submits a job may not own
// the machine, so a node protects more than an import does. It also protects the machine's
// credentials and /proc, which exposes the environment of processes.
func protectNode(env *job.Env, cfg *Config) {
	env.ProtectOwn()
	env.Own.Protect(job.NodeFiles(cfg.DataDir)...)
	env.Own.Protect(cfg.KeyFile, cfg.InvitationFile, cfg.File, cfg.LogFile, "/etc/brigade")
	if program, err := os.Executable(); err == nil {
		// Otherwise a job could replace the binary that runs on the next start.
		env.Own.Protect(program)
	}
	protectCredentials(env, cfg.Paths)
	env.Own.Recognize(nodekeys.Marks(cfg.DataDir, cfg.KeyFile))
	env.Own.Confine(cfg.Paths...)
	env.Own.LimitTokens(cfg.TokenHosts...)
}

// protectCredentials denies jobs access to the machine's secrets. A credentials file is exempt if
// the node's configuration lists it explicitly in paths.
func protectCredentials(env *job.Env, paths []string) {
	env.Own.ProtectFor(store.ErrSystem, "/proc", "/run/secrets", "/var/run/secrets", env.Getenv("CREDENTIALS_DIRECTORY"))
	secrets := []string{"/var/opt/azcmagent/tokens"} // Azure Arc issues tokens to any process that can read these files
	for _, name := range []string{
		"GOOGLE_APPLICATION_CREDENTIALS", "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AZURE_FEDERATED_TOKEN_FILE", "ALIBABA_CLOUD_CREDENTIALS_FILE", "ALIBABA_CLOUD_OIDC_TOKEN_FILE", "TKE_WEB_IDENTITY_TOKEN_FILE",
		"AZURE_CLIENT_CERTIFICATE_PATH", "AZURE_CONFIG_DIR", "ALIBABA_CLOUD_CONFIG_FILE",
	} {
		secrets = append(secrets, env.Getenv(name))
	}
	if home, err := os.UserHomeDir(); err == nil && filepath.IsAbs(home) {
		for _, name := range []string{
			".aws", filepath.Join(".config", "gcloud"), ".azure", ".aliyun", ".alibabacloud", ".ossutilconfig", ".tccli", ".tencentcloud", ".cos.yaml", ".cos.conf",
			// The remaining entries are run when the node's user logs in.
			".ssh", ".netrc",
			".profile", ".bash_profile", ".bash_login", ".bashrc", ".zshenv", ".zprofile", ".zshrc", ".zlogin",
			filepath.Join(".config", "fish"), filepath.Join(".config", "systemd"), filepath.Join(".config", "environment.d"), filepath.Join(".config", "autostart"),
		} {
			secrets = append(secrets, filepath.Join(home, name))
		}
	}
	for _, path := range secrets {
		if path == "" || !slices.ContainsFunc(paths, func(named string) bool { return store.ResolvePath(named) == store.ResolvePath(path) }) {
			env.Own.ProtectFor(store.ErrSignIn, path)
		}
	}
}
