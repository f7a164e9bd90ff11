"""Where the API server is, and how to authenticate to it.

The programs use the Pod's account, unless `--kubeconfig` or `$KUBECONFIG` is set. They ignore
`~/.kube/config`, so that nobody runs them on an administrator's cluster by accident. They reread a
token file every minute, and certificates every 5 s. They give an `exec` plugin 60 s and no
terminal; a command lets it prompt without a timeout. Refused are an `auth-provider` other than
`oidc`, a key with a password, and a proxy other than `http`, `https` or `socks5`.

On macOS, on Windows and with conda's Python, a client certificate is briefly written to a temporary
file. Its key is encrypted there, with a password that stays in memory.
"""
