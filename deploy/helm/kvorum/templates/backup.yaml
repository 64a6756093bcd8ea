{{- if .Values.backup.enabled }}
{{- $name := include "kvorum.name" . }}
{{- $tls := .Values.tls.existingSecret }}
{{- $secret := include "kvorum.secret" . }}
{{- with .Values.backup.existingSecret }}{{ $secret = quote . }}{{ end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {app: {{ $name }}}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {app: {{ $name }}-backup}
        spec:
          restartPolicy: Never
          {{- include "kvorum.podDefaults" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "kvorum.containerDefaults" . | nindent 14 }}
              # Old files go only after a backup has succeeded. Kubernetes turns $$ into $.
              command:
                - sh
                - -ec
                - |
                  kvorum-tool backup "$SOURCE" "/backups/$PREFIX.$$(date -u +%Y%m%dT%H%M%SZ).snap" "$@"
                  ls -r "/backups/$PREFIX".*.snap | tail -n +{{ add1 .Values.backup.keep }} | xargs -r rm
                - backup
                {{- with .Values.backup.user }}
                - --user
                - {{ replace "$" "$$" . | quote }}
                {{- end }}
                {{- if $tls }}
                - --tls
                - --cacert
                - {{ include "kvorum.caFile" . }}
                {{- if .Values.tls.authClients }}
                - --cert
                - /etc/kvorum-tls/tls.crt
                - --key
                - /etc/kvorum-tls/tls.key
                {{- end }}
                {{- end }}
              env:
                - name: POD_NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
                - {name: SOURCE, value: "{{ include "kvorum.domain" . }}:6379"}
                - {name: PREFIX, value: {{ $name }}}
                - name: REDISCLI_AUTH
                  valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if $tls }}
                - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.enabled needs backup.existingClaim" .Values.backup.existingClaim | quote }}
            {{- if $tls }}
            - {name: tls, secret: {secretName: {{ quote $tls }}, defaultMode: 0440}}
            {{- end }}
{{- end }}
