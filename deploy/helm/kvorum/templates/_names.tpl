{{/* Short enough for the label that the StatefulSet controller derives from it. */}}
{{- define "kvorum.name" -}}
{{- $name := contains "kvorum" .Release.Name | ternary .Release.Name (printf "%s-kvorum" .Release.Name) -}}
{{- if gt (len $name) 45 }}{{ fail (printf "the name %s is longer than 45 characters" $name) }}{{ end -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" $name) }}{{ fail (printf "%s is not a valid name for a Service" $name) }}{{ end -}}
{{- $name -}}
{{- end -}}

{{/* The number of StatefulSets. */}}
{{- define "kvorum.shards" -}}
{{- $shards := .Values.shards | default 1 | int -}}
{{- if and (gt $shards 1) (eq (int .Values.replicas) 1) }}{{ fail "several shards need replicas=3 or replicas=5" }}{{ end -}}
{{- $shards -}}
{{- end -}}

{{- define "kvorum.image" -}}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote -}}
{{- end -}}

{{- define "kvorum.secret" -}}
{{- .Values.existingSecret | default (include "kvorum.name" .) | quote -}}
{{- end -}}

{{/* Empty: the Secret has no CA. After --reuse-values from an older chart, the value is absent. */}}
{{- define "kvorum.caFile" -}}
{{- with dig "caKey" "ca.crt" .Values.tls -}}
/etc/kvorum-tls/{{ . }}
{{- else -}}
{{- if or .Values.tls.authClients .Values.backup.enabled .Values.shards }}{{ fail "tls.authClients, backup.enabled and shards need tls.caKey" }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The headless Service. Kubernetes fills in the namespace, so the plain manifest works in any. */}}
{{- define "kvorum.domain" -}}
{{ include "kvorum.name" . }}-nodes.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The Prometheus job. The alerts treat each job as one cluster. */}}
{{- define "kvorum.job" -}}
{{ .Release.Namespace }}/{{ include "kvorum.name" . }}
{{- end -}}

{{- define "kvorum.podDefaults" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  # The image's user kvorum. The volume's files belong to its group.
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "kvorum.containerDefaults" -}}
image: {{ include "kvorum.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The options of kvorum-tool for TLS, as the items of a list. */}}
{{- define "kvorum.toolTls" -}}
- --tls
- --cacert
- {{ include "kvorum.caFile" . }}
{{- if .Values.tls.authClients }}
- --cert
- /etc/kvorum-tls/tls.crt
- --key
- /etc/kvorum-tls/tls.key
{{- end }}
{{- end -}}
