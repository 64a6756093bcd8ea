{{/* The templates of this file take (list $ number): the root, and a shard's number from 1 on. */}}

{{- define "kvorum.shardName" -}}
{{- include "kvorum.name" (first .) }}{{ if gt (last .) 1 }}-s{{ last . }}{{ end -}}
{{- end -}}

{{/* The selector of the first shard's StatefulSet is immutable, so its pods have no number. */}}
{{- define "kvorum.shardLabels" -}}
{app: {{ include "kvorum.name" (first .) }}{{ if gt (last .) 1 }}, kvorum-shard: {{ last . | quote }}{{ end }}}
{{- end -}}

{{- define "kvorum.shardSelector" -}}
matchLabels: {{ include "kvorum.shardLabels" . }}
{{- if eq (last .) 1 }}
matchExpressions: [{key: kvorum-shard, operator: DoesNotExist}]
{{- end }}
{{- end -}}

{{/* A later shard may still have slots after a lower value or a rollback, so only a person deletes it. */}}
{{- define "kvorum.shardMetadata" -}}
name: {{ include "kvorum.shardName" . }}
labels: {{ include "kvorum.shardLabels" . }}
{{- if gt (last .) 1 }}
annotations:
  helm.sh/resource-policy: keep
  argocd.argoproj.io/sync-options: Prune=false
  kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}
{{- end -}}
