{{- /*
Once the restored cluster is healthy, a ConfigMap records that. It outlives the volumes, and so keeps the first pod from
restoring the same old backup if they are all lost. Helm leaves hooks behind when it uninstalls a release, so a new release
with the same name first removes the ConfigMap. Argo CD runs pre-install hooks in every sync, but its lookup finds nothing.
*/ -}}
{{- if and .Values.restore.from .Values.hooks.enabled }}
{{- $marker := printf "%s-restored" (include "tidal.name" .) }}
{{- $hooks := dict "post-install,post-upgrade" "before-hook-creation" }}
{{- if lookup "v1" "ConfigMap" .Release.Namespace $marker }}
{{- $_ := set $hooks "pre-install" "before-hook-creation,hook-succeeded" }}
{{- end }}
{{- range $events, $deletePolicy := $hooks }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $marker }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "1"   # after the hook that waits for a healthy cluster
    helm.sh/hook-delete-policy: {{ $deletePolicy }}
data:
  name: {{ $marker }}
{{- end }}
{{- end }}
