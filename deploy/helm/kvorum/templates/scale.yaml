{{- define "kvorum.scalePod" -}}
{{- $name := include "kvorum.name" . }}
{{- $seeds := list }}
{{- range $pod := untilStep 1 (min .Values.replicas 3 | add1 | int) 1 }}
{{- $seeds = printf "%s-%d.%s:6379" $name $pod (include "kvorum.domain" $) | append $seeds }}
{{- end -}}
metadata:
  labels: {app: {{ $name }}-scale}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 5
  {{- include "kvorum.podDefaults" . | nindent 2 }}
  containers:
    - name: scale
      {{- include "kvorum.containerDefaults" . | nindent 6 }}
      # The pause outlasts the grace period of the Job that this one replaces.
      command:
        - sh
        - -ec
        - sleep 15; exec kvorum-tool scale "$@"
        - scale
        - {{ include "kvorum.shards" . | quote }}
        - --cluster
        - {{ join "," $seeds }}
        {{- if .Values.tls.existingSecret }}
        {{- include "kvorum.toolTls" . | nindent 8 }}
        {{- end }}
      env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: REDISCLI_AUTH
          valueFrom: {secretKeyRef: {name: {{ include "kvorum.secret" . }}, key: password}}
      resources:
        requests: {cpu: 50m, memory: 64Mi}
        limits: {memory: 256Mi}
      {{- with .Values.tls.existingSecret }}
      volumeMounts:
        - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
  volumes:
    - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
      {{- end }}
{{- end -}}

{{- if .Values.shards }}
{{- $name := include "kvorum.name" . }}
{{- $pod := include "kvorum.scalePod" . }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's pod is immutable, so another pod needs another name.
  name: {{ $name }}-scale-{{ sha256sum $pod | trunc 8 }}
  labels: {app: {{ $name }}-scale}
spec:
  # A refusal is final. A retry might find ten quiet minutes, and split under an unprepared application.
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      # SIGKILL and SIGTERM
      - {action: Ignore, onExitCodes: {operator: In, values: [137, 143]}}
  template:
    {{- $pod | nindent 4 }}
{{- end }}
