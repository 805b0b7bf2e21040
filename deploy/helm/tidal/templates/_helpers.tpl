{{/* The name of the voters' StatefulSet, and the prefix of all other names. */}}
{{- define "tidal.name" -}}
{{- .Values.fullnameOverride | default (contains "tidal" .Release.Name | ternary .Release.Name (printf "%s-tidal" .Release.Name)) -}}
{{- end }}

{{- define "tidal.image" -}}
{{- with .Values.image -}}
{{ .repository }}:{{ .tag | default $.Chart.AppVersion }}{{ with .digest }}@{{ . }}{{ end }}
{{- end -}}
{{- end }}

{{- define "tidal.scheme" }}{{ ternary "https" "http" .Values.tls.enabled }}{{ end }}
{{- define "tidal.keysSecret" }}{{ .Values.keysSecret | default (printf "%s-keys" (include "tidal.name" .)) }}{{ end }}
{{- define "tidal.tlsSecret" }}{{ .Values.tls.secretName | default (printf "%s-tls" (include "tidal.name" .)) }}{{ end }}
{{- define "tidal.backupSecret" }}{{ .Values.backup.credentialsSecret | default (printf "%s-backup" (include "tidal.name" .)) }}{{ end }}
{{- define "tidal.marker" }}{{ include "tidal.name" . }}-created{{ end }}

{{/*
Not empty if the chart is to have hooks. Helm, Flux and Argo CD tell the chart which kinds the API server has. A plain
"helm template" does not, and its output usually goes to kubectl, which would run all hooks at once.
*/}}
{{- define "tidal.runsHooks" }}{{ if .Capabilities.APIVersions.Has "batch/v1/Job" }}true{{ end }}{{ end }}
{{- define "tidal.hasHooks" }}{{ if .Values.hooks.enabled }}{{ include "tidal.runsHooks" . }}{{ end }}{{ end }}

{{/* Not empty if Helm can see that a voter is ready. */}}
{{- define "tidal.isReady" -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace (include "tidal.name" .) | dig "status" "readyReplicas" 0 | int }}true{{ end -}}
{{- end }}

{{/* Not empty if the values hold upgrades until an operator finalizes them. */}}
{{- define "tidal.holdsUpgrades" -}}
{{- range .Values.env }}{{ if and (eq .name "TIDAL_HOLD_UPGRADE") (not (has (toString .value | lower) (list "" "0" "false" "no"))) }}true{{ end }}{{ end -}}
{{- end }}

{{- define "tidal.drain" }}{{ ((.Values.config).http).drain | default "20s" }}{{ end }}
{{- define "tidal.quorumWait" }}{{ .Values.quorumWait | default "8h" }}{{ end }}
{{- define "tidal.startTimeout" }}{{ .Values.hooks.startTimeout | default "4m" }}{{ end }}

{{/* Converts a duration such as 1m30s to seconds. */}}
{{- define "tidal.seconds" }}{{ toDate "2006-01-02Z07" "1970-01-01Z" | mustDateModify . | unixEpoch }}{{ end }}

{{/* Escapes a string for a container's command or environment, so that Kubernetes does not expand $(VARIABLE). */}}
{{- define "tidal.literal" }}{{ replace "$" "$$" . | quote }}{{ end }}

{{/* The value of a quantity, in bytes or cores, to twelve digits. The API server rewrites 1024Mi as 1Gi, and 1.1Gi in thousandths of a byte. */}}
{{- define "tidal.quantity" -}}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 "Ei" 1152921504606846976 -}}
{{- $text := toString . -}}
{{- mulf (regexFind "[0-9.]+([eE][+-]?[0-9]+)?" $text) (get $units (regexFind "[A-Za-z]*$" $text)) | printf "%.12g" -}}
{{- end }}

{{/* Requests and limits without those that are null. Helm removes a null only where values.yaml has a default. */}}
{{- define "tidal.resources" -}}
{{- $resources := deepCopy . -}}
{{- range $quantities := $resources -}}
{{- range $kind, $quantity := $quantities -}}
{{- if kindIs "invalid" $quantity }}{{ $_ := unset $quantities $kind }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{/* The selector of voters and non-voters. */}}
{{- define "tidal.allMembers" -}}
{{- $name := include "tidal.name" . -}}
matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [{{ $name }}, {{ $name }}-non-voter]}]
{{- end }}

{{/* What all pods have in common. They meet the Pod Security Standard "restricted". */}}
{{- define "tidal.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false   # otherwise a Service called tidal injects variables that look like settings
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- if ne (toString .Values.runAsUser) "auto" }}
  {{- $id := .Values.runAsUser | default 65532 | int64 }}
  runAsUser: {{ $id }}
  runAsGroup: {{ $id }}
  fsGroup: {{ $id }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* The header of a hook Job. Takes a dict with root, job, events and weight; the lowest weight runs first. */}}
{{- define "tidal.hook" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "tidal.name" .root }}-{{ .job }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-weight: {{ .weight | default 0 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* A hook Job fails with its command, but starts over if Kubernetes evicts or preempts its pod. Every hook is safe to repeat. */}}
{{- define "tidal.hookRetries" -}}
backoffLimit: 0
podFailurePolicy:
  rules:
    - action: Ignore
      onPodConditions: [{type: DisruptionTarget, status: "True"}]
{{- end }}

{{/* A pod's scheduling constraints. Takes a dict with nodeSelector and tolerations. */}}
{{- define "tidal.nodes" -}}
{{- with .nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "tidal.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
