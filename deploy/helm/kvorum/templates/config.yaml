{{- if .Values.config }}
{{- /* Each shard has its own, so that the pods of a kept StatefulSet can always start. */}}
{{- range $number := untilStep 1 (include "kvorum.shards" . | add1 | int) 1 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.shardMetadata" (list $ $number) | nindent 2 }}
data:
  kvorum.conf: {{ quote $.Values.config }}
{{- end }}
{{- end }}
