{{- $name := include "kvorum.name" . }}
{{- $job := include "kvorum.job" . }}
{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app" $name) .Values.podMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {app: {{ $name }}}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ quote .Values.podMonitor.interval }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        # A pod's IP address changes with each restart.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
{{- /* Every selector gets this release's job, so that two releases do not see each other. */}}
{{- $rules := .Files.Get "files/rules.yml" | required "the chart lacks files/rules.yml" | fromYaml }}
{{- $matcher := printf "job=%q" $job }}
{{- range $group := $rules.groups }}
{{- range $rule := $group.rules }}
{{- $expr := regexReplaceAll `\b(kvorum_\w+)\{` $rule.expr (printf "${1}{%s," $matcher) }}
{{- $expr = regexReplaceAll `\b((?:kvorum|process)_\w+)([^\w{]|$)` $expr (printf "${1}{%s}${2}" $matcher) }}
{{- $_ := set $rule "expr" (replace `,job="kvorum"` "" $expr | replace `job="kvorum"` $matcher) }}
{{- if dig "labels" "job" "" $rule }}{{ $_ := set $rule.labels "job" $job }}{{ end }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app" $name) .Values.prometheusRule.labels | toJson }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if .Values.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict "app" $name) .Values.dashboard.labels | toJson }}
data:
  kvorum.json: {{ .Files.Get "files/dashboard.json" | required "the chart lacks files/dashboard.json" | toJson }}
{{- end }}
