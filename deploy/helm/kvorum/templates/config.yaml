{{- if .Values.config }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.name" . }}
  labels: {app: {{ include "kvorum.name" . }}}
data:
  kvorum.conf: {{ quote .Values.config }}
{{- end }}
