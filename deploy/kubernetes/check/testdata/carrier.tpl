{{/* This replaces _carrier.tpl for the plain manifests. kustomize gives each version of tidal.yaml a ConfigMap of its own. */}}

{{- define "tidal.configAnnotation" }}{{ end }}

{{- define "tidal.configVolume" -}}
- name: config
  configMap: {name: tidal}
{{- end }}
