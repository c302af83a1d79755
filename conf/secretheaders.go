package conf

// SecretHeadersKey names the secret headers of a URL list among the keys that an edit has changed. They are
// credentials, although a job file gives them in source.url.
const SecretHeadersKey = "source.headers"
