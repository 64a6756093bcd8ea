{{- /* A container that runs kvorum-tool. Its command gets the connection options as "$@". */}}
{{- define "kvorum.backupContainer" -}}
{{- $script := .script }}
{{- $container := .name }}
{{- with .root }}
{{- $tls := .Values.tls.existingSecret }}
{{- $secret := include "kvorum.secret" . }}
{{- with .Values.backup.existingSecret }}{{ $secret = quote . }}{{ end -}}
- name: {{ $container }}
  {{- include "kvorum.containerDefaults" . | nindent 2 }}
  command:
    - sh
    - -ec
    - |
      {{- $script | nindent 6 }}
    - {{ $container }}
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
    - {name: PREFIX, value: {{ include "kvorum.name" . }}}
    - name: REDISCLI_AUTH
      valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
  resources: {{ toJson .Values.backup.resources }}
  volumeMounts:
    - {name: backups, mountPath: /backups}
    {{- if $tls }}
    - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
    {{- end }}
{{- end }}
{{- end -}}

{{- if .Values.backup.enabled }}
{{- $name := include "kvorum.name" . }}
{{- $restic := .Values.backup.restic | default dict }}
{{- /* Old files go only after a backup has succeeded. Kubernetes turns $$ into $. */}}
{{- $take := `kvorum-tool backup "$SOURCE" "/backups/$PREFIX.$$(date -u +%Y%m%dT%H%M%SZ).snap" "$@"` }}
{{- $prune := printf `ls -r "/backups/$PREFIX".*.snap | tail -n +%d | xargs -r rm` (add1 .Values.backup.keep) }}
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
          {{- if $restic.existingSecret }}
          # The nodes count the backup only after the upload, so a failed upload raises KvorumBackupOld.
          initContainers:
            {{- $script := printf "%s --no-report\n%s" $take $prune }}
            {{- include "kvorum.backupContainer" (dict "root" . "name" "backup" "script" $script) | nindent 12 }}
            - name: upload
              image: {{ required "backup.restic.existingSecret needs backup.restic.image" $restic.image | quote }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              command:
                - sh
                - -ec
                - |
                  newest=$$(ls "/backups/$PREFIX".*.snap | tail -n 1)
                  restic backup --no-cache --host "$PREFIX" --stdin --stdin-filename kvorum.snap <"$newest"
              env:
                - {name: PREFIX, value: {{ $name }}}
              envFrom:
                - secretRef: {name: {{ quote $restic.existingSecret }}}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: backups, mountPath: /backups, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          containers:
            {{- $script := `kvorum-tool call "$@" "$SOURCE" RAFT BACKUP DONE` }}
            {{- include "kvorum.backupContainer" (dict "root" . "name" "report" "script" $script) | nindent 12 }}
          {{- else }}
          containers:
            {{- $script := printf "%s\n%s" $take $prune }}
            {{- include "kvorum.backupContainer" (dict "root" . "name" "backup" "script" $script) | nindent 12 }}
          {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.enabled needs backup.existingClaim" .Values.backup.existingClaim | quote }}
            {{- if $restic.existingSecret }}
            - {name: tmp, emptyDir: {}}
            {{- end }}
            {{- with .Values.tls.existingSecret }}
            - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
{{- end }}
