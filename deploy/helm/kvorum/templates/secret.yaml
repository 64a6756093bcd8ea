{{- if not .Values.existingSecret }}
{{- $name := include "kvorum.name" . }}
{{- $known := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
  # Like the volumes, it survives `helm uninstall`.
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- range $key := list "password" "cluster-secret" }}
  {{ $key }}: {{ get $known $key | default (randAlphaNum 40 | b64enc) | quote }}
  {{- end }}
{{- end }}
