{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "brigade.name" $ }}
  labels:
    {{- include "brigade.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: brigade
      app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  podMetricsEndpoints:
    - port: api
      path: /metrics
      scheme: https
      tlsConfig:
        serverName: brigade-api # Every node's certificate has this name.
        ca:
          secret: {name: {{ quote .secret }}, key: ca.pem}
      {{- if not $.Values.metrics.open }}
      authorization:
        credentials: {name: {{ quote .secret }}, key: token}
      {{- end }}
      # The alert rules and the dashboard in deploy/ use these labels.
      relabelings:
        - {targetLabel: job, replacement: brigade}
        - sourceLabels: [__meta_kubernetes_pod_label_app] # A worker that is down causes no alert.
          regex: {{ include "brigade.name" $ }}-worker
          targetLabel: job
          replacement: brigade-worker
        - {targetLabel: cluster, replacement: {{ printf "%s/%s" $.Release.Namespace $.Release.Name | quote }}}
{{- end }}
{{- end }}
