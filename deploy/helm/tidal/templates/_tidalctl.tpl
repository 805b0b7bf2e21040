{{/* The variables with which tidalctl connects. Takes a dict with root, endpoints and key, the name of a file. */}}
{{- define "tidal.ctlEnv" -}}
- {name: TIDALCTL_ENDPOINTS, value: {{ quote .endpoints }}}
- {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/{{ .key }}}
{{- if .root.Values.tls.enabled }}
- {name: TIDALCTL_CA_FILE, value: /run/tidal/tls/ca.crt}
{{- end }}
{{- if .root.Values.tls.clientSecretName }}
- {name: TIDALCTL_CERT_FILE, value: /run/tidal/client/tls.crt}
- {name: TIDALCTL_KEY_FILE, value: /run/tidal/client/tls.key}
{{- end }}
{{- end }}

{{- define "tidal.secretMounts" -}}
- {name: keys, mountPath: /run/tidal/keys}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /run/tidal/tls}
{{- end }}
{{- if .Values.tls.clientSecretName }}
- {name: client, mountPath: /run/tidal/client}
{{- end }}
{{- end }}

{{/*
The volumes of a pod that runs only tidalctl. It gets one key, and never the private key of the members. The argument has
root, key, path, and optional for a pod that must start before the Secrets exist.
*/}}
{{- define "tidal.ctlVolumes" -}}
{{- $optional := ternary ", optional: true" "" (eq .optional true) -}}
- name: keys
  secret: {secretName: {{ include "tidal.keysSecret" .root | quote }}, defaultMode: 0440, items: [{key: {{ quote .key }}, path: {{ .path }}}]{{ $optional }}}
{{- if .root.Values.tls.enabled }}
- name: tls
  secret: {secretName: {{ include "tidal.tlsSecret" .root | quote }}, items: [{key: ca.crt, path: ca.crt}]{{ $optional }}}
{{- end }}
{{- with .root.Values.tls.clientSecretName }}
- name: client
  secret: {secretName: {{ quote . }}, defaultMode: 0440{{ $optional }}}
{{- end }}
{{- end }}

{{/*
The values for TLS and keys, as JSON, with which tidalctl reaches the members that run. They are those of the first pod, which a rollout
changes last. The argument is the root. Without a cluster to look into, they are the new ones.
*/}}
{{- define "tidal.runningAccess" -}}
{{- $access := dict "keysSecret" .Values.keysSecret "tls" .Values.tls }}
{{- with lookup "v1" "Pod" .Release.Namespace (printf "%s-0" (include "tidal.name" .)) }}
{{- $secrets := dict }}
{{- range .spec.volumes }}{{ $_ := set $secrets .name (dig "secret" "secretName" "" .) }}{{ end }}
{{- $tls := dict "enabled" (not (empty $secrets.tls)) "secretName" (get $secrets "tls") "clientSecretName" (get $secrets "client") }}
{{- $access = dict "keysSecret" (get $secrets "keys") "tls" $tls }}
{{- end }}
{{- toJson $access }}
{{- end }}
