{{- /*
A lost cluster key makes the stored credentials unreadable. The Secret is therefore a hook, which is
not part of the release: no upgrade, rollback or uninstallation changes it. It is rendered only if
the cluster confirms that there is neither a key nor data that needs one.
*/ -}}
{{- $secret := include "brigade.keySecret" . }}
{{- if not (or .Values.clusterKey.existingSecret (lookup "v1" "Secret" .Release.Namespace $secret)) }}
{{- $claims := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- if not $claims }}
{{- fail "cannot generate a cluster key without access to the cluster, because every rendering would replace it: set clusterKey.existingSecret" }}
{{- end }}
{{- range $claims.items }}
{{- if regexMatch (printf "^data-%s-[0-9]+$" (include "brigade.name" $)) .metadata.name }}
{{- fail (printf "the volume %s exists, but the Secret %s with its cluster key does not: restore the Secret, set clusterKey.existingSecret, or delete the volumes" .metadata.name $secret) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  cluster.key: {{ randBytes 32 | printf "%s\n" | b64enc }}
{{- end }}
