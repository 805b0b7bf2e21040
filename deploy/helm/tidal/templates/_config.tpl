{{/* tidal.yaml. It does not depend on the replicas, so growing and shrinking restart no member. */}}
{{- define "tidal.config" -}}
{{- $name := include "tidal.name" . -}}
{{- $config := .Values.config | default dict -}}
{{- $extra := omit $config "auth" "http" | deepCopy -}}
{{- if .Values.restore.from -}}
  {{- /* The values may pin the old cluster's id. Manual bootstrapping protects the new cluster in its place. */ -}}
  {{- $extra = mergeOverwrite (omit $extra "cluster_id") (dict "membership" (dict "bootstrap" "manual")) -}}
{{- end -}}
# The members of the first start. Leave the list as it is: members that are added later are not in it.
members:
{{- range until (int .Values.initialMembers) }}
  - {name: {{ $name }}-{{ . }}, grpc_addr: "{{ $name }}-{{ . }}.{{ $name }}-peers:9600", http_addr: "{{ $name }}-{{ . }}.{{ $name }}-peers:9500"}
{{- end }}
auth:
  peer_key_file: /run/tidal/keys/peer.key
  key_file: /run/tidal/keys/api.keys
  {{- with $config.auth }}{{ toYaml . | nindent 2 }}{{ end }}
metrics:   # The probes need this listener, too.
  bind: ":9090"
{{- if .Values.tls.enabled }}
tls:
  cert_file: /run/tidal/tls/tls.crt
  key_file: /run/tidal/tls/tls.key
  ca_file: /run/tidal/tls/ca.crt
  {{- if .Values.tls.clientSecretName }}
  client_ca_file: /run/tidal/client/ca.crt
  require_client_cert: true
  {{- end }}
{{- end }}
http:
  drain: {{ include "tidal.drain" . }}   # A pod that stops lets its clients leave first.
  {{- with omit ($config.http | default dict) "drain" }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with $extra }}
{{ toYaml . }}
{{- end }}
{{- end }}
