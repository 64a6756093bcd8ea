{{- if .Values.networkPolicy.enabled }}
{{- $name := include "kvorum.name" . }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: {{ $name }}}
    - from:
        - podSelector:
            matchLabels: {app: {{ $name }}-backup}
        - podSelector:
            matchLabels: {app: {{ $name }}-scale}
      ports: [{port: cluster}]
    - from: {{ toJson .Values.networkPolicy.clients }}
      ports: [{port: cluster}, {port: proxy}]
    - from: {{ toJson .Values.networkPolicy.monitoring }}
      ports: [{port: metrics}]
{{- end }}
