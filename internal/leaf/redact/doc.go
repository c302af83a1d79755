// Package redact removes secrets from text that comes from other systems. Servers echo tokens and
// signatures in their error messages, which anyone who can see the job can read. An echoed secret
// may be base64-encoded, or escaped for JSON, XML or URLs, possibly more than once.
package redact
