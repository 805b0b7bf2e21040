{{/*
How tidal.yaml gets into a pod: in an annotation, which belongs to one revision of the pod. The kubelet would put a changed
ConfigMap into the running pods too, and they could not restart with a setting that is wrong, or that needs a newer image or
another volume.
*/}}

{{- define "tidal.configAnnotation" -}}
tidal/config: |
  {{- include "tidal.config" . | nindent 2 }}
{{- end }}

{{- define "tidal.configVolume" -}}
- name: config
  downwardAPI:
    items: [{path: tidal.yaml, fieldRef: {fieldPath: "metadata.annotations['tidal/config']"}}]
{{- end }}
