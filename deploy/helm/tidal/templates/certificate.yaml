{{- if .Values.tls.certManager.enabled -}}
{{- $name := include "tidal.name" . -}}
{{- $manager := .Values.tls.certManager -}}
# One certificate for all members. It covers the non-voters too, so that adding members never waits for a new one.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
spec:
  secretName: {{ include "tidal.tlsSecret" . | quote }}
  issuerRef: {{- $manager.issuerRef | default (dict "name" (printf "%s-ca" $name)) | toYaml | nindent 4 }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]   # members are also clients of each other
  dnsNames:
    - "*.{{ $name }}-peers"
    - "*.{{ $name }}-non-voter-peers"
    {{- range list $name (printf "%s-reads" $name) (printf "%s-non-voter" $name) }}
    - {{ . }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $manager.clusterDomain }}
    {{- end }}
    {{- range $manager.dnsNames }}
    - {{ quote . }}
    {{- end }}
{{- if not $manager.issuerRef }}
---
# Anyone with a certificate from the members' CA can ask to join, so the cluster gets a dedicated CA.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
spec:
  ca: {secretName: {{ $name }}-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  issuerRef: {name: {{ $name }}-self-signed}
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}   # with a new key, members would refuse each other
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
spec:
  selfSigned: {}
{{- end }}
{{- end }}
