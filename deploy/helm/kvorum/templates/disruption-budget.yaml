{{- range $number := untilStep 1 (include "kvorum.shards" . | add1 | int) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kvorum.shardMetadata" (list $ $number) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    {{- include "kvorum.shardSelector" (list $ $number) | nindent 4 }}
{{- end }}
