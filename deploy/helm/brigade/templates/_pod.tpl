{{/* The parts that the pods of nodes and workers share. They are indented for a pod template. */}}

{{- define "brigade.podAccess" }}
      automountServiceAccountToken: false
      enableServiceLinks: false # Their variables would start with BRIGADE_, as the node's options do.
      {{- $user := .Values.podSecurityContext | default dict }}
      {{- if and $user.runAsUser (not (hasKey $user "fsGroup")) }}
      {{- fail "a user other than root cannot read the cluster key without podSecurityContext.fsGroup" }}
      {{- end }}
      {{- with omit $user "runAsUser" "runAsGroup" }}
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
{{- end }}

{{- define "brigade.command" }}
{{- $name := include "brigade.name" . }}
        - name: brigade
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - node
            - start
            - --data=/data/node
            - --cluster-key-file=/etc/brigade/cluster.key
            - --join={{ $name }}-0.{{ $name }},{{ $name }}-1.{{ $name }},{{ $name }}-2.{{ $name }}
            - --http=0.0.0.0:7460
{{- end }}

{{- define "brigade.options" }}
            {{- if .Values.metrics.open }}
            - --metrics-open
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
{{- end }}

{{- define "brigade.ports" }}
          ports:
            - {name: api, containerPort: 7460}
            - {name: peer, containerPort: 7461}
            - {name: gossip, containerPort: 7462}
{{- end }}

{{- define "brigade.runtime" }}
{{- $user := .Values.podSecurityContext | default dict }}
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 10
          securityContext:
            runAsUser: {{ int64 $user.runAsUser }}
            runAsGroup: {{ int64 $user.runAsGroup }}
            {{- if $user.runAsUser }}
            runAsNonRoot: true
            {{- end }}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: key, mountPath: /etc/brigade, readOnly: true}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: key
          secret:
            secretName: {{ include "brigade.keySecret" . | quote }}
            defaultMode: 0400
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
